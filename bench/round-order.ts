/** The order in which one round measures its subjects. */
import { OURS } from "./report/report.ts";

/**
 * The subject after Apache shares the cores with whatever the JVM is still compiling or deleting. So this tree and the
 * commit that it is compared with change places in every second round.
 */
export function inOrderOfRound<Subject extends { readonly label: string }>(
  subjects: readonly Subject[],
  round: number,
  otherCommit: string | undefined,
): readonly Subject[] {
  const ours = subjects.find(({ label }) => label === OURS);
  const other = subjects.find(({ label }) => label === otherCommit);
  if (round % 2 === 0 || ours === undefined || other === undefined) return subjects;
  return subjects.with(subjects.indexOf(ours), other).with(subjects.indexOf(other), ours);
}
