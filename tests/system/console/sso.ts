/**
 * Single sign-on as docs/single-sign-on.md sets it up, with its settings and commands, against a real provider. The
 * console is behind nginx at its defaults, with TLS and a sub-path.
 */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { parsePropertiesFile } from "../../../src/common/files/properties-file.ts";
import { Authority } from "../../../src/common/security/testing/certificates.ts";
import { startOdradek } from "../../harness/brokers.ts";
import {
  button,
  counts,
  dialog,
  field,
  link,
  rows,
  sees,
  submit,
  violationsOn,
  withPage,
} from "../../harness/browser.ts";
import { startNginx } from "../../harness/nginx.ts";
import { root, temporary } from "../../harness/place.ts";
import { reservePort } from "../../harness/ports.ts";
import { saslSettings, secrets } from "../../harness/sasl-settings.ts";
import { until } from "../../harness/wait.ts";

const manual = readFileSync(join(root, "docs/single-sign-on.md"), "utf8");
const block = (language) => manual.split(`\`\`\`${language}\n`)[1].split("```")[0];

export function ssoFlows() {
  let [broker, provider, nginx, url, direct] = [null, null, null, "", ""];
  const headers = { authorization: `Basic ${btoa(`admin:${secrets.admin}`)}`, "content-type": "application/json" };
  const asAdmin = (method, path, body) =>
    fetch(`${direct}/api/v1${path}`, { method, headers, body: body && JSON.stringify(body) });
  beforeAll(async () => {
    const port = await reservePort();
    const proxyPort = await reservePort();
    [url, direct] = [`https://127.0.0.1:${proxyPort}/kafka`, `http://127.0.0.1:${port}`];
    provider = await (await import("./identity-provider.ts")).startProvider(url);
    const text = block("properties")
      .replace(":8092", `127.0.0.1:${port}`)
      .replace("Group:platform", "Group:platform;Group:/staff")
      .replace("https://kafka.example.org", url)
      .replace("https://identity.example.org/realms/company", provider.issuer);
    broker = await startOdradek({
      settings: {
        ...saslSettings,
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:admin;User:ANONYMOUS",
        "odradek.audit.enable": "true",
        "odradek.cluster.name": "production",
        ...Object.fromEntries(parsePropertiesFile(Buffer.from(text)).settings),
      },
    });
    const subject = [{ shortName: "CN", value: "proxy" }];
    const { key, certificate } = new Authority().issue({ subject, hosts: ["127.0.0.1"] });
    nginx = await startNginx(direct, { port: proxyPort, location: "/kafka/", pem: key + certificate });
    const folder = temporary("sso");
    const login = `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="${secrets.admin}";`;
    writeFileSync(
      join(folder.path, "admin.properties"),
      `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${login}`,
    );
    for (const line of block("sh").replaceAll("\\\n", "").trim().split("\n")) {
      const [, word, ...args] = line.replace("localhost:9092", broker.bootstrap).trim().split(/\s+/);
      expect(await runCommand(word, args, { cwd: folder.path })).toMatchObject({ exitCode: 0 });
    }
    folder.remove();
  });
  afterAll(async () => {
    await nginx[Symbol.asyncDispose]();
    await broker.dispose();
    provider.stop();
  });

  /** Requests outside the sub-path. */
  const strays = [];
  const signedIn = (user, path, use) =>
    withPage(
      url + path,
      async (page) => {
        page.on("request", (request) => {
          if (![url, provider.issuer].some((root) => request.url().startsWith(root))) strays.push(request.url());
        });
        await page.getByLabel("User").fill(user);
        await button(page, "Continue").click();
        await sees(page, `User:${user}`);
        await use(page);
        expect(strays.filter((each) => !each.endsWith("/favicon.ico"))).toEqual([]);
      },
      { providerOrigin: provider.issuer, ignoreHTTPSErrors: true },
    );

  test("an operator signs in, gives roles, finds that in the audit log, and signs out", () =>
    signedIn("platform.olga", "/acls", async (page) => {
      await button(page, "Grant role").click();
      await field(page, "Principal").fill("Group:billing");
      await field(page, "Role").selectOption("operator");
      await sees(dialog(page), "operator is full control");
      await field(page, "Role").selectOption("consumer");
      await field(page, "Only names that begin with").fill("billing.");
      await sees(dialog(page), "Allow read, describe, describe configs on topic prefix billing.");
      await submit(page, "Grant");
      await button(page, "Add to group").click();
      await field(page, "User").fill("bob");
      await field(page, "Group").fill("billing");
      await submit(page, "Add");
      await page.goto("/kafka/acls?user=bob&name=billing.invoices");
      await sees(page, "The user is in that group by the cluster's list.");
      expect(await violationsOn(page)).toEqual([]);

      await link(page, "Audit log").click();
      const granted = rows(page, /platform.olga.*CreateAcls.*acls\/preset.*principal=Group:billing/);
      await until(async () => {
        if (await granted.isVisible()) return true;
        await button(page, "Search").click({ delay: 500 });
        return false;
      });
      expect(await violationsOn(page)).toEqual([]);
      await link(page, "Export or tail its topic").click();
      await sees(page, "only the brokers write to it");
      expect(await button(page, "Produce").isDisabled()).toBe(true);

      await button(page, "Live tail").click();
      await asAdmin("POST", "/topics", { name: "tailed" });
      await rows(page, /CreateTopics|POST \/api\/v1\/topics/)
        .first()
        .waitFor();

      await button(page, "Sign out").click();
      await button(dialog(page), "Sign out").click();
      await page.getByRole("heading", { name: "Signed out" }).waitFor();
      await link(page, "Sign in").click();
      await button(page, "Continue").waitFor();
    }));

  test("a viewer is offered only what it may do, and is told when the session has been ended", async () => {
    await asAdmin("POST", "/topics", { name: "orders", partitions: 1 });
    await signedIn("staff.vera", "/topics", async (page) => {
      const offered = async () => {
        const names = await page.locator("main button").allTextContents();
        return names.filter((name) =>
          /Create|Delete|Purge|Produce|Add|Edit|Grant|Set|Register|Run|End|Drain/.test(name),
        );
      };
      expect(await link(page, "orders").getAttribute("href")).toBe("/kafka/topics/orders");
      expect(await offered()).toEqual([]);
      await link(page, "orders").click();
      await sees(page, "You may not read this topic's records.");
      await counts(rows(page), 1);
      expect([await offered(), await page.title()]).toEqual([[], "orders · production"]);
      await link(page, "Settings").click();
      await rows(page, "cleanup.policy").waitFor();
      await page.reload();
      await rows(page, "cleanup.policy").waitFor();
      expect(await offered()).toEqual([]);
      await counts(link(page, "Audit log"), 0);
      for (const section of await page.getByRole("navigation", { name: "Sections" }).getByRole("link").all()) {
        const title = (await section.innerText()).trim();
        await section.click();
        await page.getByRole("heading", { name: title, level: 1 }).waitFor();
        await counts(page.locator("[aria-busy]"), 0);
        expect([title, await offered(), await page.getByText("Not allowed.").count()]).toEqual([title, [], 0]);
      }
      await link(page, "Topics").click();
      await asAdmin("DELETE", "/users/staff.vera/sessions");
      await link(page, "Sign in again").click();
      await page.getByText("Your session has ended.").waitFor({ state: "detached" });
      await sees(page, "User:staff.vera");
      expect(page.url()).toBe(`${url}/topics`);
      await button(page, "Sign out").click();
      await button(dialog(page), "Sign out").click();
      await page.getByRole("heading", { name: "Signed out" }).waitFor();
    });
  });

  test("a user without a role sees its groups and the cause", () =>
    signedIn("/staff.nora", "/", async (page) => {
      await sees(page, "You are in Group:/staff, but the ACLs name Group:staff.");
      await rows(page, "Group:/staff").waitFor();
      expect(await page.getByText("Send your first record").count()).toBe(0);
      expect(await violationsOn(page)).toEqual([]);
    }));
}
