import { expect, test } from "bun:test";
import { parsePlan, planLine } from "./plan-file.ts";

const read = (text: string | Buffer, group: string | null = "g") =>
  parsePlan(Buffer.from(text), group).map(({ groupId, topic, partition, offset }) => [
    groupId,
    topic,
    partition,
    offset,
  ]);

test.each([
  ["plain", "bills,0,4500\nbills,1,7"],
  ["quoted", '"bills","0","4500"\n"bills","1","7"\n'],
  ["a spreadsheet's", "\ufeffTopic;Partition;Offset\r\nbills;0;4500\r\n;;\r\n\r\nbills;1;7;\r\n"],
  ["UTF-16 with tabs", Buffer.from("\ufeffg\tbills\t0\t4500\r\ng\tbills\t1\t7\r\n", "utf16le")],
  ["a declared delimiter", "sep=|\nbills|0|4500\rbills|1|7\r"],
  ["padded", " bills , 0 , 4500.0 \ng, bills, 1, 7\nbills,1,7"],
  ["other columns", "NEW-OFFSET,Lag,Group ID,TOPIC,PARTITION\n4500,3,g,bills,0\n7,,g,bills,1"],
  ["empty columns", ",bills,,0,4500\n,bills,,1,7"],
  ["concatenated", "topic,partition,offset\nbills,0,4500\ntopic,partition,offset\nbills,1,7"],
])("%s", (_, text) => {
  expect(read(text)).toEqual([
    ["g", "bills", 0, 4500],
    ["g", "bills", 1, 7],
  ]);
});

test.each([
  ["bills,1,7\nbills,0,4,500", "Line 2 has 4 cells, but the first is not the group g"],
  ["bills,0,4,500", "Line 1 has 4 cells"],
  ["bills,0,4,500,000", "Line 1 must be [group,]topic,partition,offset, but has 5"],
  ["topic,partition,offset\nbills,0,4,500", "Line 2 must be topic,partition,offset"],
  ['\n\nbills,0,"4,500"', 'Line 3 has the offset "4,500"'],
  ["bills;0;4.000", 'Line 1 has the offset "4.000"'],
  ["bills;0;4,5E+11", 'Line 1 has the offset "4,5E+11"'],
  ["bills,0,1\nbills,,7", 'Line 2 has the partition ""'],
  ["bills,O,seven\nbills,1,7", "Line 1 has the partition"],
  ["Offsets of March\nbills,0,1", "Line 1 must be"],
  ["topic,partition\nbills,0", "The header on line 1 must have one column named offset"],
  ["bills,0,1\nbills,0,2", "Lines 1 and 2 give bills-0 different offsets"],
  ['bills,0,1\nbi"lls,0,2', "Line 2 has a quote"],
  ['bills,0,1\n"bills,0,2', "line 2"],
  ["topic,partition,offset\n", "no offsets"],
])("%j is rejected", (text, message) => {
  expect(() => read(text)).toThrow(message);
});

test.each([
  "=2*3",
  "+x",
  "-x",
  "@SUM(A1)",
  "\t=1",
  "'=1",
  "'plain",
  'a "b", c',
  "a;b;c;d;=A1",
  "a|b|c|d",
  "é\nx",
  " x ",
])("the group %j is exported as text and read back", (groupId) => {
  const line = planLine({ groupId, topic: "-t", partition: 0, offset: 5 }, true);
  expect(line).not.toMatch(/(^|,)"?\s*[=+@-]/);
  expect(read(line, null)).toEqual([[groupId, "-t", 0, 5]]);
});
