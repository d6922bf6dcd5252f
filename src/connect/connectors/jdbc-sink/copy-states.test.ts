import { expect, test } from "bun:test";
import { decodeCopy, encodeCopy, tableStateOf } from "./copy-states.ts";

const reading = { mode: "merge", obsolete: ["old"], hasRows: true, isSpoiled: true, isPublishing: false };
const stored = {
  topic: "t",
  sourceTopic: "s",
  id: 5,
  reading,
  supersedes: true,
  end: null,
  slot: 1,
  isShared: false,
  revision: 9,
};

test.each([
  ["skipped", 'Records of "é" are skipped. Table t has no column "a"'],
  ["shared", "several topics or tables feed it, so a reading of one has removed no rows and changed no key"],
  ["similar", "two topics with similar names feed it, as after a rename that only changed the case"],
  ["missedSnapshot", 'The sink has missed a reading of "t"'],
  ["workDropped", 'A table for the reading of "t" was dropped'],
  ["routed", '"t" may keep rows that its source no longer has'],
  ["gap", "in t-0, records were deleted before the sink read them"],
])("a state of 0.6 or 0.7 continues with the code %s", (code, trouble) => {
  const state = decodeCopy(JSON.stringify({ ...stored, trouble }));
  expect(state).toMatchObject({ snapshot: reading, fault: { code } });
  expect(tableStateOf("t", state, undefined)).toMatchObject({ state: "incomplete", reason: trouble });
  expect(JSON.parse(encodeCopy(state))).toEqual({ ...stored, trouble, code });
});

test("a stored code holds, whatever the text is", () => {
  expect(decodeCopy(JSON.stringify({ ...stored, trouble: "Records of", code: "gap" })).fault.code).toBe("gap");
});
