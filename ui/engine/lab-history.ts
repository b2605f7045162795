// The operations that show why the history of a lab's run is not linearizable. They are in the recording's last line.

export interface LabOperation {
  readonly client: string;
  /** Virtual milliseconds. */
  readonly calledAt: number;
  /** Null if the operation has not returned. */
  readonly returnedAt: number | null;
  /** The ordinals of the call and the return among all such events. They order the events of one instant too. */
  readonly span: readonly [call: number, end: number | null];
  readonly text: string;
  /** Whether this is the get whose result no order explains. */
  readonly isWrong: boolean;
  /** The server whose reply has ended the operation, if the lab knows it. */
  readonly answeredBy?: string;
}

/** Throws unless each operation has a span, without which the page could not draw a damaged file. */
export function readOperations(list: readonly LabOperation[]): LabOperation[] {
  return list.map(one => ({ ...one, span: [...one.span] }));
}
