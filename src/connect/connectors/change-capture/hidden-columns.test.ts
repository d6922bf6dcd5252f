import { expect, test } from "bun:test";
import { parseSettings } from "../../settings/parse-settings.ts";
import { HiddenColumns } from "./hidden-columns.ts";
import { RECORD_SETTINGS } from "./record-settings.ts";

const MASK = { "column.mask.with.3.chars": "s.users.card" };
const table = (name, columns = "") => ({ schema: "s", name, columns: columns.split(" ") });

function open(raw, state?) {
  const hidden = new HiddenColumns(parseSettings(RECORD_SETTINGS, raw), raw, () => {});
  hidden.restore(state && JSON.parse(JSON.stringify(state)));
  return hidden;
}
const hiddenOf = (hidden, each) => each.columns.filter((column) => hidden.hides(each, column)).join(" ");

test("a rule follows a column through renames of it and of its table, while the settings have the rule", () => {
  const hidden = open(MASK);
  hidden.columnRenamed(table("users"), "card", "pan");
  hidden.tableRenamed(table("users"), table("people"), ["id", "pan"]);
  hidden.columnRenamed(table("people"), "PAN", "number");
  hidden.columnRenamed(table("people"), "note", "text");
  const people = table("people", "id number text");
  expect([MASK, {}].map((raw) => hiddenOf(open(raw, hidden.state), people))).toEqual(["number", ""]);
  expect(hiddenOf(hidden, table("_people_gho", "id number"))).toBe("number");
  expect(hiddenOf(hidden, table("others", "card pan number"))).toBe("");
});

test("an include list needs the former name only of a column that it has left out", () => {
  const hidden = open({ ...MASK, "column.include.list": "s.users.(id|card|note)" });
  hidden.columnRenamed(table("users"), "card", "pan");
  hidden.columnRenamed(table("users"), "pin", "note");
  const later = open({ ...MASK, "column.include.list": "s.users.(id|pan|note)" }, hidden.state);
  expect(["pan", "note"].map((column) => later.includes(table("users"), column))).toEqual([true, false]);
  expect(later.hides(table("users"), "pan")).toBe(true);
});

test("stores no link that changes nothing, and none of a dropped partition", () => {
  const hidden = open({ "column.mask.with.3.chars": ".*card,s.users.pin" });
  hidden.sharesRows(table("p"), table("orders"), ["id", "card"]);
  hidden.columnRenamed(table("users"), "card", "old_card");
  expect(hidden.state).toBeUndefined();
  hidden.sharesRows(table("p"), table("users"), ["id", "pin"]);
  expect(hiddenOf(hidden, table("p", "id pin"))).toBe("pin");
  hidden.unlink(table("p"));
  expect(hidden.state).toBeUndefined();
});

test.each([
  ["users", "id pan note", "pan"],
  ["users", "id note", ""],
  ["users", "id card note more", "card"],
  ["users", "id old note card", "old card"],
  ["people", "id pan note", "pan"],
  ["orders", "id total", ""],
])("after changes that are not known, %s (%s) hides %j", (name, columns, expected) => {
  const hidden = open(MASK);
  hidden.see(table("users", "id card note"));
  hidden.seeAllAfterUnknownChanges([table(name, columns)]);
  expect(hiddenOf(hidden, table(name, columns))).toBe(expected);
});
