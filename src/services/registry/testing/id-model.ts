/**
 * The registry's model: histories of registrations with references, soft and permanent deletes, imports, aliases,
 * compactions and kills. After each step it reads all versions from the registry, and checks that:
 *
 * - an id stands for the same schema for ever, including the schemas that it refers to, as a client resolves them;
 * - no reference points to a version that is gone;
 * - the registry has exactly the versions that its responses have promised.
 *
 * An import may give an id that a permanent delete has freed to any schema, because the registry no longer has the
 * old one. The histories import such an id only with its old schema.
 */
import type { Dice } from "../../../../base/testing/dice.ts";
import { type Model, type RunContext, stepsOf } from "../../../../base/testing/model.ts";
import type { SchemaReference } from "../../../common/schemas/references.ts";
import { errorCodes } from "../errors.ts";
import { contextOf, qualified } from "../subjects.ts";

export interface ListedVersion {
  readonly subject: string;
  readonly version: number;
  readonly id: number;
  readonly schema: string;
  readonly references: readonly SchemaReference[];
  readonly deleted: boolean;
}

interface SchemaBody {
  readonly schema: string;
  readonly references: readonly SchemaReference[];
  readonly id?: number;
  readonly version?: number;
}

export type Change =
  | { readonly type: "setConfig"; readonly subject: string; readonly changes: { readonly alias: string | null } }
  | { readonly type: "register"; readonly subject: string; readonly body: SchemaBody }
  | { readonly type: "deleteSubject"; readonly subject: string; readonly permanent: boolean }
  | { readonly type: "deleteVersion"; readonly subject: string; readonly version: number; readonly permanent: boolean }
  | {
      readonly type: "setMode";
      readonly subject: string;
      readonly mode: "IMPORT" | "READWRITE";
      readonly force: boolean;
    };

/** After `unknown`, the change has either taken effect or never will. */
export type ChangeOutcome =
  | { readonly type: "done"; readonly id?: number; readonly version?: number }
  | { readonly type: "rejected"; readonly code: number }
  | { readonly type: "unknown" };

export interface RegistryUnderTest {
  change(change: Change): Promise<ChangeOutcome>;
  /** All versions, including the soft-deleted ones. */
  list(): Promise<readonly ListedVersion[]>;
  /** Compacts the topic, and makes a node load it. */
  compact(): Promise<void>;
  /** Kills a node around the time of the next change. */
  killDuringNextChange(): void;
}

type Step =
  | { readonly kind: "register"; readonly subject: string; readonly variant: number; readonly target: number }
  | { readonly kind: "delete"; readonly subject: string; readonly version: number | null; readonly ways: boolean[] }
  | {
      readonly kind: "import";
      readonly subject: string;
      readonly variant: number;
      readonly target: number;
      readonly id: number;
      readonly version: number;
      readonly force: boolean;
    }
  | { readonly kind: "alias"; readonly variant: number; readonly target: number }
  | { readonly kind: "compact" | "kill" };

/** Each subject's record, and the subject that it refers to. An invoice is in another context than its order. */
const SUBJECTS: Readonly<Record<string, { readonly record: string; readonly refersTo?: string }>> = {
  money: { record: "Money" },
  order: { record: "Order", refersTo: "money" },
  refund: { record: "Order", refersTo: "money" },
  ":.eu:invoice": { record: "Invoice", refersTo: ":.:order" },
};

/** Avro writes fields by position, so the first two variants decode the same bytes to swapped values. */
const VARIANTS = [
  ["net", "tax"],
  ["tax", "net"],
  ["net", "tax", "fee"],
];

function bodyOf(subject: string, variant: number, target: number): SchemaBody {
  const { record, refersTo } = SUBJECTS[subject]!;
  const fields: object[] = VARIANTS[variant]!.map((name) => ({ name, type: "int", default: 0 }));
  const references: SchemaReference[] = [];
  if (refersTo !== undefined) {
    const name = SUBJECTS[qualified(refersTo)]!.record;
    fields.push({ name: "part", type: name });
    references.push({ name, subject: refersTo, version: target });
  }
  return { schema: JSON.stringify({ type: "record", name: record, fields }), references };
}

export interface HistoryShape {
  readonly length: number;
  /** The weight of compactions, and of kills, among about 100. */
  readonly faultWeight: number;
}

function stepsFrom(dice: Dice, { length, faultWeight }: HistoryShape): Step[] {
  const subject = (): string => dice.pick(["money", "money", "order", "order", "refund", ":.eu:invoice"]);
  const schema = () => ({ subject: subject(), variant: dice.below(VARIANTS.length), target: dice.pick([1, 1, 2, -1]) });
  // Whether each of the deletes is permanent.
  const ways = (): boolean[] => dice.pick([[false], [false], [true], [false, true], [false, true]]);
  const position = () => ({ id: dice.between(1, 30), version: dice.between(1, 3) });
  return stepsOf<Step>(dice, length, [
    [40, () => ({ kind: "register", ...schema() })],
    [30, () => ({ kind: "delete", subject: subject(), version: null, ways: ways() })],
    [12, () => ({ kind: "delete", subject: subject(), version: dice.between(1, 3), ways: ways() })],
    [12, () => ({ kind: "import", ...schema(), ...position(), force: dice.chance(0.5) })],
    [8, () => ({ kind: "alias", variant: dice.below(VARIANTS.length), target: dice.pick([1, 2, -1]) })],
    [faultWeight, () => ({ kind: "compact" })],
    [faultWeight, () => ({ kind: "kill" })],
  ]);
}

const placeOf = ({ subject, version }: Pick<ListedVersion, "subject" | "version">): string => `${subject} v${version}`;
const idOf = ({ subject, id }: Pick<ListedVersion, "subject" | "id">): string => `${id} of ${contextOf(subject)}`;
const lineOf = (each: ListedVersion): string => `${placeOf(each)} id ${each.id}${each.deleted ? " deleted" : ""}`;
const textOf = (versions: readonly ListedVersion[]): string => versions.map(lineOf).sort().join(", ");

/**
 * What a consumer decodes with: the schema and all that it refers to. It fetches a reference by subject and version,
 * which follows the subject's alias. Null if a referenced version is missing.
 */
function meaningOf(
  subject: string,
  body: SchemaBody,
  versions: readonly ListedVersion[],
  aliases: ReadonlyMap<string, string>,
): string | null {
  const parts = body.references.map((reference) => {
    const named = qualified(reference.subject, contextOf(subject));
    const place = placeOf({ ...reference, subject: aliases.get(named) ?? named });
    const target = versions.find((each) => placeOf(each) === place);
    return target === undefined ? null : meaningOf(target.subject, target, versions, aliases);
  });
  return parts.includes(null) ? null : [body.schema, ...parts].join(" with ");
}

class Checker {
  readonly #registry: RegistryUnderTest;
  readonly #count: RunContext["count"];
  /** What a consumer that never forgets has cached for each id. */
  readonly #meanings = new Map<string, string>();
  readonly #aliases = new Map<string, string>();
  #versions: readonly ListedVersion[] = [];

  constructor(registry: RegistryUnderTest, { count }: RunContext) {
    this.#registry = registry;
    this.#count = count;
  }

  async run(step: Step): Promise<void> {
    switch (step.kind) {
      case "kill":
        return this.#registry.killDuringNextChange();
      case "compact":
        await this.#registry.compact();
        return this.#check([this.#versions]);
      case "register":
        await this.#change({
          type: "register",
          subject: step.subject,
          body: bodyOf(step.subject, step.variant, step.target),
        });
        return;
      case "delete":
        for (const permanent of step.ways) {
          const { subject, version } = step;
          await this.#change(
            version === null
              ? { type: "deleteSubject", subject, permanent }
              : { type: "deleteVersion", subject, version, permanent },
          );
        }
        return;
      case "import":
        return this.#import(step);
      case "alias": {
        // The alias ends with the step, because it would redirect the other steps' requests for its subject.
        await this.#setAlias("order", "refund");
        const subject = ":.eu:invoice";
        await this.#change({ type: "register", subject, body: bodyOf(subject, step.variant, step.target) });
        return this.#setAlias("order", null);
      }
    }
  }

  async #setAlias(subject: string, alias: string | null): Promise<void> {
    let outcome: ChangeOutcome;
    do outcome = await this.#registry.change({ type: "setConfig", subject, changes: { alias } });
    while (outcome.type === "unknown");
    if (outcome.type === "rejected") {
      if (outcome.code === errorCodes.referenced) this.#count("setConfig rejected for a reference");
    } else if (alias === null) this.#aliases.delete(subject);
    else {
      this.#aliases.set(subject, alias);
      this.#count("aliased");
    }
    await this.#check([this.#versions]);
  }

  async #import({ subject, variant, target, id, version, force }: Step & { kind: "import" }): Promise<void> {
    const { type } = await this.#change({ type: "setMode", subject, mode: "IMPORT", force });
    if (type === "rejected") return;
    const body = { ...bodyOf(subject, variant, target), id, version };
    const cached = this.#meanings.get(idOf({ subject, id }));
    const isFreed = cached !== undefined && !this.#versions.some((each) => idOf(each) === idOf({ subject, id }));
    if (!isFreed || cached === meaningOf(subject, body, this.#versions, this.#aliases)) {
      const outcome = await this.#change({ type: "register", subject, body });
      if (outcome.type === "done") this.#count("imported");
    }
    const end = { type: "setMode", subject, mode: "READWRITE", force } as const;
    while ((await this.#change(end)).type === "unknown");
  }

  async #change(change: Exclude<Change, { type: "setConfig" }>): Promise<ChangeOutcome> {
    const before = this.#versions;
    const outcome = await this.#registry.change(change);
    if (outcome.type === "rejected") {
      if (outcome.code === errorCodes.referenced) this.#count(`${change.type} rejected for a reference`);
      await this.#check([before]);
    } else if (change.type !== "register") {
      const after = withDeletion(before, change);
      if (outcome.type === "done" && after.length < before.length) this.#count(`${change.type} removed a version`);
      await this.#check(outcome.type === "done" ? [after] : [before, after]);
    } else await this.#checkRegistration(change, outcome);
    return outcome;
  }

  /** The registry chooses the id and the version, so the model takes them from the response or from the list. */
  async #checkRegistration({ subject, body }: Change & { type: "register" }, outcome: ChangeOutcome): Promise<void> {
    const before = this.#versions;
    const listed = await this.#registry.list();
    const known = new Set(before.map(lineOf));
    const added = listed.find((each) =>
      outcome.type === "done"
        ? each.subject === subject && each.id === outcome.id && each.version === outcome.version && !each.deleted
        : each.subject === subject && !known.has(lineOf(each)),
    );
    if (added === undefined) {
      if (outcome.type === "done") throw new Error(`A registration is lost: ${subject} ${JSON.stringify(outcome)}`);
      return this.#compare(listed, [before]);
    }
    if (added.schema !== body.schema) throw new Error(`A version has another schema than was sent: ${lineOf(added)}`);
    if (before.some((each) => placeOf(each) === placeOf(added) && each.id !== added.id)) {
      throw new Error(`A version was overwritten: ${lineOf(added)}`);
    }
    // The new version may take the place of soft-deleted ones with its id.
    const remaining = new Set(listed.map(placeOf));
    const isReplaced = (each: ListedVersion): boolean =>
      each.subject === subject && each.id === added.id && each.deleted && !remaining.has(placeOf(each));
    this.#compare(listed, [[...before.filter((each) => placeOf(each) !== placeOf(added) && !isReplaced(each)), added]]);
  }

  async #check(allowed: readonly (readonly ListedVersion[])[]): Promise<void> {
    this.#compare(await this.#registry.list(), allowed);
  }

  #compare(listed: readonly ListedVersion[], allowed: readonly (readonly ListedVersion[])[]): void {
    if (!allowed.some((versions) => textOf(versions) === textOf(listed))) {
      throw new Error(
        `The registry has other versions: ${textOf(listed)}; expected ${allowed.map(textOf).join(" or ")}`,
      );
    }
    this.#versions = listed;
    for (const each of listed) {
      const meaning = meaningOf(each.subject, each, listed, this.#aliases);
      if (meaning === null) throw new Error(`A reference points to a missing version: ${lineOf(each)}`);
      const cached = this.#meanings.getOrInsert(idOf(each), meaning);
      if (cached !== meaning)
        throw new Error(`An id has changed its meaning: ${idOf(each)}, ${cached}, now ${meaning}`);
    }
  }
}

/** The versions after a delete or a change of mode that has succeeded. */
function withDeletion(
  versions: readonly ListedVersion[],
  change: Exclude<Change, { type: "register" | "setConfig" }>,
): ListedVersion[] {
  const isNamed = ({ subject, version }: ListedVersion): boolean =>
    subject === change.subject && (change.type !== "deleteVersion" || version === change.version);
  const removes = change.type === "setMode" ? change.mode === "IMPORT" && !change.force : change.permanent;
  if (removes) return versions.filter((each) => !(isNamed(each) && each.deleted));
  return versions.map((each) => (change.type !== "setMode" && isNamed(each) ? { ...each, deleted: true } : each));
}

export function registryModel(
  shape: HistoryShape,
  start: (context: RunContext) => Promise<RegistryUnderTest>,
): Model<null, Step> {
  return {
    generate: (dice) => ({ setup: null, steps: stepsFrom(dice, shape) }),
    async run({ steps }, context) {
      const checker = new Checker(await start(context), context);
      for (const step of steps) await checker.run(step);
    },
  };
}
