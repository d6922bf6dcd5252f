/** What a task reports about a table whose topic or copy is not known to be complete (ADR 66). @internal */
export interface TableState {
  /** A source's table, or a sink's. */
  readonly table: string;
  /** The topic that the source gives the table, before any transform. */
  readonly topic: string;
  /** A complete table is not reported. `snapshotting` ends by itself, and `incomplete` needs the remedy. */
  readonly state: "snapshotting" | "incomplete";
  readonly reason: string;
  readonly remedy: string | null;
}
