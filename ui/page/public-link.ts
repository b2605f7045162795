const LOCAL_HOSTS = ['', 'localhost', '127.0.0.1', '[::1]'];

/** A link to a page on this machine opens nowhere else, so it leads to the public copy, if the build names one. */
export function publicLink(href: string, publicCopy = ''): string {
  const { hostname, search, hash } = new URL(href);
  return publicCopy !== '' && LOCAL_HOSTS.includes(hostname) ? publicCopy + search + hash : href;
}
