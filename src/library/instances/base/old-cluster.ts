// The messages for an instance or client that finds a running cluster from which no rolling upgrade starts.

export function oldClusterText(which: string): string {
  return `${which} has a format of Kontiki 0.12 or older. Deploy Kontiki 0.13 without finishUpgrade: false first, and then this release: docs/operate/upgrade.md`;
}

export function noJournalText(which: string): string {
  return `${which} writes no journal, so it can lose acknowledged writes. Deploy Kontiki 0.13 with this store, and without checkpoint.requireLease: false or finishUpgrade: false, first, and then this release: docs/operate/upgrade.md`;
}
