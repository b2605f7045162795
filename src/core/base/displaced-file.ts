// The error of a node whose open file is no longer the one that its next start would read.

export class DisplacedFile extends Error {
  readonly diskProblem = 'failed';

  constructor(path: string, options?: ErrorOptions) {
    super(
      `${path} was deleted, moved or replaced while in use, so further writes would be lost. Stop the node before you restore or move its files, and keep them out of any folder that another program restores or cleans`,
      options,
    );
  }
}
