/** The examples of docs/testing-your-code.md, as they are typed, in a project that has Odradek installed. */
import { expect } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../harness/process.ts";
import { blocks } from "../../harness/shell.ts";

const PAGE = "docs/testing-your-code.md";

/** `env` can choose the Node that runs them. */
export async function checkManualExamples(project: string, env: Record<string, string> = {}): Promise<void> {
  const enter = async (script: string): Promise<string> => {
    const options = { cwd: project, env: { npm_config_prefer_offline: "true", ...env }, timeoutMs: 600_000 };
    const { exitCode, stdout, stderr } = await run(["bash", "-ec", script], options);
    expect(exitCode, `${script}\n${stdout}${stderr}`).toBe(0);
    return Bun.stripANSI(stdout);
  };
  const [program, commands] = blocks(PAGE, "");
  writeFileSync(join(project, "orders.test.mjs"), program);
  expect(await enter(commands)).toMatch(/pass 1\n. fail 0/);

  const [control] = blocks(PAGE, "Other languages");
  const withBroker = `PATH=node_modules/.bin:$PATH
    coproc odradek start --test --exit-with-stdin
    read -r line <&"\${COPROC[0]}"
    CONTROL_URL=$(node -p "JSON.parse(process.argv[1]).controlUrl" "$line")
    ${control}
    true # bash would replace itself with its last command, which closes the broker's input`;
  expect((await enter(withBroker)).replaceAll("\n", "")).toBe('{"records":[{"partition":0,"offset":0}]}{"id":1}');
}
