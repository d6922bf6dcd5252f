/** Declarations and plans for the unit tests of `apply`. */
import type { Declarations, Kind } from "../documents.ts";
import { groupOf } from "../documents.ts";
import { Plan, type PlanOptions } from "../plan.ts";
import { readDeclarations } from "../read.ts";

/** The file is `a.yaml`, and each document is one line of it, after a separator. */
export function declare(...documents: readonly (readonly [kind: Kind, name: string, spec: object])[]): Declarations {
  const lines = documents.map(([kind, name, spec]) =>
    JSON.stringify({ apiVersion: `${groupOf(kind)}/v1`, kind, metadata: { name }, spec }),
  );
  const source = { workingDirectory: import.meta.dir, readFile: () => Buffer.from(lines.join("\n---\n")), warn() {} };
  return readDeclarations(["a.yaml"], source).declarations;
}

export const newPlan = (options: Partial<PlanOptions> = {}): Plan =>
  new Plan({ prunes: false, isPruned: () => false, prunedKinds: new Set(), passwords: "compare", ...options });

/** Each change as one line. */
export const linesOf = ({ changes }: Plan): string[] =>
  changes.map(({ action, name, details }) => [`${action} ${name}`, ...details].join(" | "));
