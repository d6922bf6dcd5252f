/** docs/http.md, docs/rest-proxy.md and docs/schema-validation.md. curl runs outside the machines. */
import assert from "node:assert/strict";
import { run } from "../../harness/process.ts";
import { buildCluster, check, enter, kafka1, onMachines, save, scriptsOf } from "./site.ts";

const URL = "https://kafka1:8092";

await onMachines(process.argv[2], async () => {
  await buildCluster();
  const user = JSON.parse(await enter(kafka1, "odradek users add web --preset producer --preset consumer --json"));
  save(kafka1, "ca.pem", user.ca);

  /** The time limit ends a live tail. */
  async function curl(script: string): Promise<string> {
    const secured = script
      .replace(/^curl /gm, `curl --noproxy kafka1 --max-time 20 --cacert ca.pem -u web:${user.password} `)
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
  await check("schema validation", async () => {
    const { stdout, stderr } = await kafka1.run(scriptsOf("schema-validation", "Quickstart")[0]);
    assert.match(stdout + stderr, /{"id":9007199254740993,"note":"first"}.*record 0 has no schema id/s);
    assert.match(await curl(scriptsOf("schema-validation", "The HTTP API")[0]), /valueDecoded.*second/s);
  });
  await enter(kafka1, "odradek configs --alter --topic orders --delete-config odradek.value.schema.validation");
  assert.match(await curl(scriptsOf("rest-proxy", "v3 produce")[0]), /"error_code":200/);
});
