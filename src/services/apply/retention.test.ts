/** Which changes of configs may delete records. */
import { expect, test } from "bun:test";
import { threatsOf } from "../topic-policies/retention-threats.ts";

const usual = {
  "cleanup.policy": "delete",
  "retention.ms": "1000",
  "retention.bytes": "-1",
  "min.compaction.lag.ms": "50",
  "delete.retention.ms": "50",
  "remote.storage.enable": "false",
};
const compact = { "cleanup.policy": "compact" };
type Values = Record<string, string | undefined>;

test.each<[Values, Values, object[]]>([
  [{}, { "retention.ms": "1001" }, []],
  [{}, { "retention.ms": "-1" }, []],
  [{}, { "retention.ms": "999" }, [{ cause: "retention.ms becomes 999", beyond: { ms: 999 } }]],
  [{}, { "retention.ms": "0" }, [{ cause: "retention.ms becomes 0", beyond: { ms: 0 } }]],
  [{}, { "retention.ms": undefined }, [{ cause: "retention.ms becomes the cluster's default" }]],
  [{ "retention.ms": "-1" }, { "retention.ms": "9999" }, [{ cause: "retention.ms becomes 9999" }]],
  [{}, { "retention.bytes": "5" }, [{ cause: "retention.bytes becomes 5", beyond: { bytes: 5 } }]],
  [{}, compact, [{ cause: "cleanup.policy becomes compact" }]],
  [compact, { "cleanup.policy": "compact,delete" }, [{ cause: "cleanup.policy becomes compact,delete" }]],
  [compact, { "cleanup.policy": undefined }, [{ cause: "cleanup.policy becomes the cluster's default" }]],
  [compact, { "cleanup.policy": "delete", "retention.ms": "-1" }, []],
  [{ "cleanup.policy": "compact,delete" }, compact, []],
  [compact, { "retention.ms": "1" }, []],
  [compact, { "min.compaction.lag.ms": "0" }, [{ cause: "min.compaction.lag.ms becomes 0" }]],
  [compact, { "delete.retention.ms": "0" }, [{ cause: "delete.retention.ms becomes 0" }]],
  [{}, { "min.compaction.lag.ms": "0" }, []],
  [
    { "remote.storage.enable": "true" },
    { "remote.storage.enable": "false" },
    [{ cause: "remote.storage.enable becomes false" }],
  ],
  [{ "remote.storage.enable": "true" }, { "remote.storage.enable": "TRUE" }, []],
])("with %j, the change %j threatens %j", (own, change, expected) => {
  expect(threatsOf({ ...usual, ...own }, { ...usual, ...own, ...change })).toEqual(expected);
});
