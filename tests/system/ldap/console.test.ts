/** docs/single-sign-on.md and docs/masking.md, from the sign-in to the loss of a masked view, in Chromium. */
import { afterAll, expect, test } from "bun:test";
import {
  button,
  chromiumPath,
  closeBrowser,
  counts,
  dialog,
  field,
  link,
  region,
  rows,
  sees,
  signInWithPassword,
  withPage,
} from "../../harness/browser.ts";
import { groupDn, hasOpenLdap, startOpenLdap, userDn } from "../../harness/ldap.ts";
import { available } from "../../harness/place.ts";
import { blocksOf, startNode } from "./support.ts";

afterAll(closeBrowser);

const MASKED = '{"id":1,"card":{"brand":"visa","number":"****1111"}}';

test.skipIf(!hasOpenLdap() || !available("Chromium", chromiumPath !== null))(
  "an administrator corrects a rule and checks it as a viewer, who then signs in, and loses the view with its group",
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
      await send("7319052864201111");
      await send('{"id":1,"card":{"brand":"visa","number":"7319052864201111","cvv":"737"},"email":"a@example.org"}');
      const [rule] = blocksOf("masking.md", "yaml");
      const [apply, grant] = blocksOf("masking.md", "sh")[0]
        .split(/(?<!\\)\n/)
        .map((line) => `${line} --bootstrap-server localhost:9092 --command-config admin.properties`);
      node.file("masks.yaml", rule.replace("value.card.brand", "value.brand"));
      expect((await node.odradek(apply)).stderr).toMatch(
        /masks.yaml:10: .*value.brand matches no field.* value.card.brand/,
      );
      node.file("masks.yaml", rule);
      for (const command of [apply, grant])
        expect(await node.odradek(command)).toMatchObject({ exitCode: 0, stderr: "" });

      const browse = async (page) => {
        await link(page, "orders").click();
        await page.getByRole("link", { name: /^access$/i }).click();
        await rows(region(page, "Masking rules"), "value.id, value.card.brand").waitFor();
        await rows(region(page, "ACLs"), "Group:support").waitFor();
        await field(page, "May user").fill("Sam");
        await button(page, "Check").click();
        await sees(page, /No, User:sam may not read topic orders/);
        await sees(page, `value: ${MASKED}`);
        await field(page, "Do").selectOption("DESCRIBE");
        await button(page, "Check").click();
        await sees(page, /^Yes.*Group:support.*in that group by the directory/);
        await page.goto("/topics/orders");
        await button(page, "Send to topic").click();
        await sees(dialog(page), "The copies are not masked.");
        await page.keyboard.press("Escape");
        await button(page, "Sign out").click();
        await button(dialog(page), "Sign out").click();
        await link(page, "Sign in").waitFor();

        await page.goto("/topics");
        await signInWithPassword(page, { username: "Sam", password: "wrong" });
        await sees(page, "The name or the password is wrong.");
        await signInWithPassword(page, { username: "Sam", password: "hush" });
        await link(page, "orders").click();
        await sees(page, "Masked view.");
        await rows(page, MASKED).waitFor();
        await rows(page, "withheld").waitFor();
        await link(rows(page, "****1111"), "1").click();
        await sees(dialog(page), "Masked fields: value.card.number, all that are not listed");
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
      const user = { username: "admin", password: "admin-secret" };
      await withPage(`${node.cluster.nodes[0].httpUrl}/topics`, browse, { user, ignoreHTTPSErrors: true });
      const withBasic = { httpCredentials: user, ignoreHTTPSErrors: true };
      await withPage(`${node.cluster.nodes[0].httpUrl}/?login=password`, (page) => sees(page, "User:admin"), withBasic);
    } finally {
      await ldap.dispose();
    }
  },
);
