// The message for an instance or client that finds a running cluster in a format that this release does not write.

export function oldClusterText(which: string): string {
  return `${which} has a format of Kontiki 0.10 or older. Deploy Kontiki 0.12 without finishUpgrade: false first, and then this release: docs/operate/upgrade.md`;
}
