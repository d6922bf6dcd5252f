import { expect, test } from "bun:test";
import { newsMessage } from "./message.ts";

function messageOf(count, code, message) {
  const one = { finding: { code, severity: "problem", message }, announcements: [{ id: code }] };
  return newsMessage(
    { clusterName: "@all", nodeId: 1, host: "h" },
    { raised: Array(count).fill(one), cleared: [] },
    3_600,
  );
}

test("names stay inside one code block, without mentions or links, however many there are", () => {
  const { text, raised } = messageOf(500, "group-stalled", "\n```\n<!channel> @here <http://x|y> &lt;");
  expect(text).toMatch(/^Odradek: problem, group-stalled and 499 more\n```\n[^`<>&@]*And \d+ more[^`]*\n```$/);
  expect([text.length < 4_000, raised.length]).toEqual([true, 500]);
});

test.each(["node-file-invalid", "ldap-connect"])("%s does not quote a node's file", (code) => {
  expect(JSON.stringify(messageOf(1, code, "Node 1 (a.b) fails. password=hush"))).not.toContain("hush");
});
