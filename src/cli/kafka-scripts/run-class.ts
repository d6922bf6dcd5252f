/** kafka-run-class. `serverArguments` has replaced a class that it knows by its script, so this only explains. */
import { similar } from "../../common/config/spelling.ts";
import { ToolError, tool } from "../frame/tool.ts";
import { scriptsByClass } from "./script-aliases.ts";

export const command = tool({
  operands: "CLASS [arguments]",
  stopsAtOperand: true,
  options: {
    daemon: { help: "Run kafka.Kafka or QuorumPeerMain in the background." },
    name: { value: "name", help: "No effect." },
    loggc: { help: "No effect." },
  },
  async run(options, { operands: [name] }) {
    if (name === undefined) throw new ToolError("Name a class, such as org.apache.kafka.tools.GetOffsetShell.");
    const known = scriptsByClass();
    if (options.daemon && known.has(name)) throw new ToolError("-daemon works only with a server's class.");
    const simple = name.slice(name.lastIndexOf(".") + 1);
    const meant = similar(name, known.keys()) ?? [...known.keys()].find((each) => each.endsWith(`.${simple}`));
    const hint = meant === undefined ? "" : ` Did you mean ${meant}?`;
    throw new ToolError(
      `Cannot run ${name}: there is no JVM, and it is not the class of a tool that Odradek has.${hint}`,
    );
  },
});
