/** The produce form, Export and Import with a schema of the registry. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { RegistryClient } from "../../../src/common/schemas/codec/registry-client.ts";
import { button, dialog, field, sees, submit, withPage } from "../../harness/browser.ts";

export function schemaRecordFlows(site) {
  test("a value is typed as JSON, encoded by the topic's schema, and edited as JSON again", async () => {
    await site().createTopic("encoded", 1);
    const schema = JSON.stringify({ type: "record", name: "R", fields: [{ name: "id", type: "long" }] });
    const id = await new RegistryClient({ url: site().url }).register("encoded-value", { schemaType: "AVRO", schema });
    await withPage(`${site().url}/topics/encoded`, async (page) => {
      const value = page.getByRole("textbox", { name: "Value", exact: true });
      await button(page, "Produce").click();
      expect(await dialog(page).locator("[name=value-format]").inputValue()).toBe("schema");
      await value.fill('{"id":"x"}');
      await button(dialog(page), "Produce").click();
      await sees(dialog(page), /The value does not match schema id \d+: field id: expected a long, found "x"/);
      await value.fill('{"id":9007199254740993}');
      await submit(page, "Produce");
      await page.goto(`${site().url}/topics/encoded?record=0-0`);
      await button(page, "Edit and resend").click();
      expect(await value.inputValue()).toBe('{"id":9007199254740993}');
      await value.fill('{"id":1}');
      await submit(page, "Produce");
    });
    const { consumer, messages } = await site().consume("encoded-checker", "encoded", 2);
    await consumer.disconnect();
    const prefix = `00${id.toString(16).padStart(8, "0")}`;
    expect(messages.map(({ value }) => value.toString("hex"))).toEqual([`${prefix}8280808080808020`, `${prefix}02`]);
  });

  test("an export has its schema, and an import from another cluster writes this one's id", async () => {
    await site().createTopic("reencoded", 1);
    await withPage(`${site().url}/topics/encoded`, async (page) => {
      await button(page, "Export").click();
      const [download] = await Promise.all([page.waitForEvent("download"), submit(page, "Download")]);
      // In the other cluster, the field has another name.
      const text = readFileSync(await download.path(), "utf8").replaceAll('\\"id\\"', '\\"n\\"');
      const choose = (content) =>
        field(page, "File").setInputFiles({ name: "a.jsonl", mimeType: "text/plain", buffer: Buffer.from(content) });
      await page.goto("/topics/reencoded");
      await button(page, "Import").click();
      await choose(text.replace(':1}"', ':2}"'));
      await button(dialog(page), "Import").click();
      await sees(dialog(page), "Line 2 cannot be imported: its valueDecoded is not what its value holds");
      await choose(text);
      await submit(page, "Import");
      await sees(page, "Imported 2 records to reencoded");
    });
    const { id } = await new RegistryClient({ url: site().url }).version("reencoded-value", "latest");
    const { consumer, messages } = await site().consume("reencoded-checker", "reencoded", 2);
    await consumer.disconnect();
    expect(messages.map(({ value }) => value.readInt32BE(1))).toEqual([id, id]);
  });
}
