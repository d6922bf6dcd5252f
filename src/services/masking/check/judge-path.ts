/** Compares one path of a rule with the fields of the rule's topics. No I/O. */
import type { MaskingRule } from "../../../broker/config/policies/masking-rule.ts";
import { nearest, withinOneTypo } from "../../../common/config/spelling.ts";
import { shownKey } from "../../../common/files/shown-key.ts";
import type { RecordPart } from "../../../common/schemas/codec/framing.ts";
import type { JsonValue } from "../../../common/schemas/codec/json-value.ts";
import { comparable, maskJson, pathTreeOf } from "../mask-json.ts";
import { partOf, shownTreesOf } from "../mask-record.ts";
import { showJson, shownTreeOf } from "../show-json.ts";
import { masksTopic } from "../views.ts";
import { ANY_NAME, fieldsIn } from "./shapes.ts";
import type { TopicFields } from "./topic-fields.ts";
import type { RulePath } from "./typing-mistakes.ts";

export interface PathVerdict {
  readonly message: string;
  /** Viewers probably see what the path was meant to hide. */
  readonly isLeak: boolean;
}

/** Of the fields among which the nearest is looked for. A map can have any number. */
const CANDIDATES_MAX = 1_000;

/** Null if the path does what it says. `rules` are all of the cluster. */
export function judgePath(
  given: RulePath,
  topics: readonly TopicFields[],
  rules: readonly MaskingRule[],
): PathVerdict | null {
  const { path, isShown } = given;
  const part = partOf(path) as RecordPart | "headers";
  if (path === part || path === "headers.*") return null;
  const start = `The path ${shownKey(path)} matches`;
  const effect = `so it ${isShown ? "shows" : "hides"} nothing`;
  if (part === "headers") {
    const headers = topics.flatMap((each) => each.headers.map((name) => `headers.${name}`));
    if (headers.some((each) => (isShown ? each === path : comparable(each) === comparable(path)))) return null;
    return { message: `${start} no header of the recent records, ${effect}.${hintFor(path, headers)}`, isLeak: false };
  }
  for (const each of isShown ? [] : topics) {
    const leak = leakIn(each, given, part, rules);
    if (leak !== null) return { message: `${start} ${leak}`, isLeak: true };
  }
  const shapes = topics.flatMap(({ ofSchemas, ofRecords }) => [...ofSchemas[part], ...ofRecords[part]]);
  if (matches(given, shapes)) return null;
  const hint =
    shapes.length === 0 ? ` No recent ${part} is JSON or of a known schema.` : hintFor(path, fieldsIn(shapes, part));
  return {
    message: `${start} no field of the latest schemas and the recent records, ${effect}.${hint}`,
    isLeak: false,
  };
}

function matches({ path, isShown }: RulePath, shapes: JsonValue[]): boolean {
  if (!isShown)
    return JSON.stringify(maskJson(shapes, [pathTreeOf([{ path, remove: true }])])) !== JSON.stringify(shapes);
  const shown = showJson(shapes, [shownTreeOf([path])]);
  if (shown === undefined) return false;
  // If it has matched only nulls, the field may be an object in other records.
  const part = partOf(path);
  return fieldsIn(shown, part).length > 0 || !fieldsIn(shapes, part).some((each) => each.startsWith(`${path}.`));
}

/** The rest of a sentence, if viewers of the topic see a field that the path was probably meant for. */
function leakIn(
  { topic, ofSchemas, ofRecords }: TopicFields,
  given: RulePath,
  part: RecordPart,
  rules: readonly MaskingRule[],
): string | null {
  const specs = rules.flatMap((rule) => (masksTopic(rule, topic) ? rule.spec : []));
  const visibleIn = (shapes: JsonValue[]): string[] => {
    const shown = shownTreesOf(specs, part).reduce<JsonValue>((rest, tree) => showJson(rest, [tree]) ?? [], shapes);
    const hidden = specs.flatMap(({ fields }) => fields.filter(({ path }) => partOf(path) === part));
    return fieldsIn(maskJson(shown, [pathTreeOf(hidden)]), part);
  };
  const [schemas, records] = [ofSchemas[part], ofRecords[part]];
  if (matches(given, schemas)) return null;
  if (!matches(given, records)) {
    const name = comparable(given.path.split(".").findLast((each) => !each.startsWith("*")) as string);
    const isSimilar = (other: string): boolean => other === name || (name.length > 3 && withinOneTypo(name, other));
    const meant = visibleIn([...schemas, ...records]).find((field) =>
      comparable(field).split(".").slice(1).some(isSimilar),
    );
    return meant === undefined ? null : `no field of topic ${topic}, whose viewers see ${shownKey(meant)}.`;
  }
  // Older records have the field, and the latest schema has others instead, unless the path leads into a map.
  const isInMap = fieldsIn(schemas, part).some(
    (field) =>
      field.includes(ANY_NAME) && comparable(given.path).startsWith(comparable(field.split(ANY_NAME)[0] as string)),
  );
  const older = new Set(
    fieldsIn(
      records.filter((shape) => matches(given, [shape])),
      part,
    ),
  );
  const added = visibleIn(schemas).find((field) => !older.has(field) && !field.includes(ANY_NAME));
  if (isInMap || added === undefined) return null;
  return `no field of the latest schema of topic ${topic}. It may have been renamed: viewers see the new ${shownKey(added)}.`;
}

function hintFor(path: string, fields: readonly string[]): string {
  if (fields.some((field) => field.startsWith(`${path}.`)))
    return ` It is an object: list its fields, or ${shownKey(`${path}.**`)} for all.`;
  const name = comparable(path.slice(path.lastIndexOf(".")));
  const namesakes = fields.filter((field) => comparable(field).endsWith(name));
  const candidates = [...new Set(namesakes.length > 0 ? namesakes : fields)].slice(0, CANDIDATES_MAX);
  return candidates.length === 0 ? "" : ` The nearest is ${shownKey(nearest(path, candidates))}.`;
}
