/** docs/ldap.md and docs/masking.md, from the sign-in to the loss of a masked view, in Chromium. */
import { afterAll, expect, test } from "bun:test";
import { blocksOf, startNode } from "../../tests/ldap/support.ts";
import {
  button,
  chromiumPath,
  closeBrowser,
  counts,
  dialog,
  link,
  rows,
  sees,
  withPage,
} from "../console-ui/browser.ts";
import { groupDn, hasOpenLdap, startOpenLdap, userDn } from "../lib/ldap.ts";
import { available } from "../lib/place.ts";

afterAll(closeBrowser);

test.skipIf(!hasOpenLdap() || !available("Chromium", chromiumPath !== null))(
  "a user of the directory gets a masked view through a nested group, and loses it with the group",
  async () => {
    const ldap = await startOpenLdap();
    try {
      for (const name of ["sam", "kim"]) await ldap.addUser(name, "hush");
      await ldap.addGroup("tier1", [userDn("sam"), userDn("kim")]);
      await ldap.addGroup("support", [groupDn("tier1")]);
      const directory = { "odradek.ldap.urls": ldap.secureUrl, "odradek.ldap.ca.location": ldap.caFile };
      await using node = await startNode({ ...directory, "odradek.ldap.cache.ms": "1000" });
      const asAdmin = (route, body) => node.call("admin", "admin-secret", route, body);
      const send = (value) => asAdmin("POST /topics/orders/records", { records: [{ value }] });
      await asAdmin("POST /topics", { name: "orders" });
      await send('{"card":{"number":"7319052864201111","cvv":"737"},"email":"a@example.org"}');
      await send("7319052864201111");
      node.file("masks.yaml", blocksOf("masking.md", "yaml")[0]);
      for (const command of blocksOf("masking.md", "sh")[0]
        .trim()
        .split(/(?<!\\)\n/))
        expect(await node.odradek(command)).toMatchObject({ exitCode: 0 });

      const browse = async (page) => {
        await link(page, "orders").click();
        await sees(page, "Masked view.");
        await rows(page, '{"card":{"number":"****1111"},"email":"[hidden]"}').waitFor();
        await rows(page, "withheld").waitFor();
        await link(rows(page, "****1111"), "0").click();
        await sees(dialog(page), "Masked fields: value.card.number, value.card.cvv");
        await counts(button(page, "Edit and resend"), 0);
        expect(await page.content()).not.toContain("73190");
        await page.keyboard.press("Escape");
        await Promise.all([page.waitForResponse(/orders\/records/), button(page, "Live tail").click()]);
        await send('{"card":{"number":"7319052864202222"}}');
        await rows(page, "****2222").waitFor();

        await ldap.replace(groupDn("tier1"), "member", [userDn("kim")]);
        await sees(page, "The session has expired");
        await page.reload();
        await sees(page, "No ACL allows anything to User:sam");
        await counts(rows(page, "****"), 0);
      };
      const httpCredentials = { username: "Sam", password: "hush" };
      await withPage(`${node.cluster.nodes[0].httpUrl}/topics`, browse, { httpCredentials, ignoreHTTPSErrors: true });
    } finally {
      await ldap.dispose();
    }
  },
);
