// The KONTIKI_* variables, by their reader. The server's own follow from its flags.

const names = (list: string): readonly string[] =>
  list
    .trim()
    .split(/\s+/)
    .map(name => `KONTIKI_${name}`);

/** The variables that joinCluster() reads. serveRequests() reads the last two. */
export const JOIN_VARIABLES = names(`
  IN_MEMORY ISOLATED ONE_MACHINE PEERS REHEARSAL ROLE RUN_JOBS SECRET SECRET_FILE STORE ZONE ADMIN_PORT SQL_TOKEN`);

/** The variables that joinCluster() reads only with `dataDir`. */
export const DISK_VARIABLES = names(`
  ADDRESS BACKUP_IGNORE_CLUSTERS RECOVER_FROM REFUSE_EMPTY_CLUSTER RESTORE_FROM`);

/** The variables that `kontiki run` reads beside those of joinCluster(). */
export const RUN_VARIABLES = names(`
  ALLOW_PORT ALLOW_STORED_PATH BACKUP DATA_DIR DIR ELECTION_TIMEOUT FILE FILE_ONLY IGNORE LOG_FORMAT LOG_LEVEL NAME
  PEER_CERT_FILE PEER_KEY_FILE PEER_TRUSTED_CA_FILE PORT_VARIABLE PROXIES RELEASE TCP`);

/** The variables of the other commands and of tests, which any process may inherit from a shell. */
const INHERITED = names(`
  CACERT CERT CONSOLE_HEADER CONSOLE_URL ENDPOINTS KEY LOCK_TOKEN PASSWORD SEED USER
  APPLICATIONS BRIEF CHROMIUM COMBINATIONS COMMAND ETCD FUZZ_ROUNDS INSTALLERS NIGHT NO_SKIPS PLANTED PROOF
  TEST_FROM_SOURCE TEST_SERVER`);

/** Kubernetes adds these to every pod for each Service of the namespace, such as one named `kontiki`. */
const SERVICE_LINK =
  /_SERVICE_(HOST|PORT(_\w+)?)=|_PORT_\d+_(TCP|UDP|SCTP)(_[A-Z]+)?=|_PORT=(tcp|udp|sctp):/;

/** Whether a variable is meant for another program, so that it is no mistake if this one does not read it. */
export function isForOthers(name: string, value = ''): boolean {
  return INHERITED.includes(name) || SERVICE_LINK.test(`${name}=${value}`);
}

/** One warning for each KONTIKI_* variable that has a value and no reader. It omits the value, which may be a secret. */
export function unknownVariableWarnings(
  variables: Readonly<Record<string, string | undefined>>,
  known: readonly string[],
): string[] {
  return Object.entries(variables)
    .filter(
      ([name, value]) =>
        value && /^KONTIKI_/i.test(name) && !known.includes(name) && !isForOthers(name, value),
    )
    .map(([name]) => `unrecognized environment variable ${name}, which has no effect here.`);
}
