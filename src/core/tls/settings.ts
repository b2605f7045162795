// The TLS settings, without Node's types.

export interface AllowedNames {
  /** The other side's certificate must have one of these common names. Default: any. */
  readonly allowedCommonNames?: readonly string[] | undefined;
  /** The other side's certificate must be valid for one of these host names or IP addresses. Default: any. */
  readonly allowedHostnames?: readonly string[] | undefined;
}

export interface TlsFiles extends AllowedNames {
  /** A PEM file with the certificate, followed by its intermediate CAs. */
  readonly certFile: string;
  readonly keyFile: string;
  /** PEM: the root or intermediate CAs by which the other side's certificate is checked. */
  readonly caFile?: string | undefined;
  /** PEM or DER: one or more certificate revocation lists. */
  readonly crlFile?: string | undefined;
}

type TlsVersion = 'TLSv1.3' | 'TLSv1.2' | 'TLSv1.1' | 'TLSv1';

/** The TLS settings that do not name files, as in tls.createSecureContext(). */
export type TlsLimits = {
  ciphers?: string | undefined;
  minVersion?: TlsVersion | undefined;
  maxVersion?: TlsVersion | undefined;
};
