/** docs/http.md, rest-proxy.md, schema-registry.md and schema-validation.md. curl runs outside the machines. */
import assert from "node:assert/strict";
import { run } from "../../harness/process.ts";
import { buildCluster, check, enter, kafka1, onMachines, save, scriptsOf } from "./site.ts";

const URL = "https://kafka1:8092";

await onMachines(process.argv[2], async () => {
  await buildCluster();
  const user = JSON.parse(await enter(kafka1, "odradek users add web --preset producer --preset consumer --json"));
  const admin = JSON.parse(await enter(kafka1, "odradek users add ops --preset operator --json"));
  const passwords: Record<string, string> = { web: user.password, ops: admin.password };
  save(kafka1, "ca.pem", user.ca);

  /** The time limit ends a live tail. */
  async function curl(script: string, login = "web"): Promise<string> {
    const secured = script
      .replace(/^curl /gm, `curl --noproxy kafka1 --max-time 20 --cacert ca.pem -u ${login}:${passwords[login]} `)
      .replaceAll("localhost:8092", URL);
    return (await run(["sh", "-c", secured], { cwd: kafka1.home })).stdout;
  }

  await check("REST Proxy's quickstart", async () => {
    const [script] = scriptsOf("rest-proxy", "Quickstart");
    const shown = script.match(/(?<=^# ).*/gm).join("");
    assert.equal(await curl(script), shown.replace("http://localhost:8092", URL));
  });
  await check("the gateway", async () => {
    const [write, read, tail] = scriptsOf("http", "HTTP gateway")[0].split("\n");
    assert.match(await curl(write), /"offset":"?0/);
    assert.match(await curl(read), /"value":"hi"/);
    const writes = `while kill -0 $!; do\n${write} > /dev/null; sleep 1; done`;
    assert.match(await curl(`${tail} | grep -m 1 '"hi"' &\n${writes}`), /^data: ?.*"value":"hi"/);
  });
  await check("the schema registry", async () => {
    const [register, lookUp, checkCompatibility] = scriptsOf("schema-registry", "Schema registry")[0].split("\n");
    assert.equal(JSON.parse(await curl(register)).id, 1);
    assert.match(JSON.parse(await curl(lookUp)).schema, /"name":"Order"/);
    assert.equal(JSON.parse(await curl(checkCompatibility)).is_compatible, false);
    assert.equal((await curl(scriptsOf("schema-registry", "Delete a schema")[0], "ops")).trim(), "1");
  });
  await check("schema validation", async () => {
    const { stdout, stderr } = await kafka1.run(scriptsOf("schema-validation", "Quickstart")[0]);
    assert.match(stdout + stderr, /{"id":9007199254740993,"note":"first"}.*record 0 has no schema id/s);
    assert.match(await curl(scriptsOf("schema-validation", "The HTTP API")[0]), /valueDecoded.*second/s);
  });
  await check("the schemas that records use", async () => {
    const [ofTopic, ofSubject] = scriptsOf("schema-registry", "Which schemas")[0].split("\n");
    assert.match(await curl(ofTopic), /"id":2\b/);
    assert.match(await curl(ofSubject), /"orders"/);
  });
  await enter(kafka1, "odradek configs --alter --topic orders --delete-config odradek.value.schema.validation");
  assert.match(await curl(scriptsOf("rest-proxy", "v3 produce")[0]), /"error_code":200/);
});
