import { expect, test } from "bun:test";
import { totalLag } from "./lag.ts";

const lag = (records, lagSeconds) => ({ lag: records, lagSeconds });

test.each([
  [[], lag(null, null)],
  [[lag(0, 0), lag(0, 0)], lag(0, 0)],
  [[lag(2, 9), lag(3, 4), lag(1, null)], { ...lag(6, 9), isMinimumAge: true }],
  [[{ ...lag(5, 9), startOffset: 5, endOffset: 10 }], lag(5, 9)],
  [[{ ...lag(6, 9), startOffset: 5, endOffset: 10 }], { ...lag(6, 9), isMinimumAge: true }],
  [[lag(0, 0), lag(5, null)], lag(5, null)],
  [[lag(null, null)], lag(null, null)],
  [[lag(0, 0), lag(null, null)], { ...lag(null, null), knownLag: { lag: 0, unknownPartitions: 1 } }],
  [[lag(7, 2), lag(null, null)], { ...lag(null, 2), isMinimumAge: true, knownLag: { lag: 7, unknownPartitions: 1 } }],
])("the total of %j", (lags, total) => expect(totalLag(lags)).toEqual(total));
