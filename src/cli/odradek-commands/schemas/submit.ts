/** The subcommands of `odradek schemas` that send a schema: to check it, or to register it. */

import { printable } from "../../../../base/printable.ts";
import { RegistryRequestError, subjectPath } from "../../../common/schemas/codec/registry-client.ts";
import type { CompatibilityVerdict, SubjectConfig } from "../../../common/schemas/registry-api.ts";
import { fileOptions, schemaInFile, subcommand, versionOperand } from "./common.ts";

/** Any other failure is 1, so that a CI job can tell a verdict from an outage. */
const EXIT_INCOMPATIBLE = 2;

export const check = subcommand({
  summary: `Check a file against a subject without registering it. Exit with ${EXIT_INCOMPATIBLE} if it is incompatible.`,
  operands: "SUBJECT FILE",
  options: {
    ...fileOptions,
    against: { value: "version", help: "Compare with this version only, and not with those that the level names." },
  },
  async run(registry, options, context) {
    const [subject = "", file = ""] = context.operands;
    const version = options.against === undefined ? "" : `/${versionOperand(options.against)}`;
    const schema = await schemaInFile(registry, subject, file, options, context);
    const path = `/compatibility${subjectPath(subject)}/versions${version}?verbose=true&normalize=${options.normalize}`;
    const verdict = await registry.request<CompatibilityVerdict>("POST", path, schema);
    const config = await registry.request<SubjectConfig>(
      "GET",
      `/config/${encodeURIComponent(subject)}?defaultToGlobal=true`,
    );
    const isNewSubject = (await registry.version(subject, "latest")) === null;
    const [compatible, level, messages] = [
      verdict.is_compatible === true,
      config.compatibilityLevel,
      verdict.messages ?? [],
    ];
    const outcome = isNewSubject
      ? `${subject} has no versions, so ${file} can be its first.`
      : `${file} is ${compatible ? "" : "not "}compatible with ${subject} (${level}).`;
    if (options.json) context.printJson({ subject, compatible, level, isNewSubject, messages });
    else context.print(printable([outcome, ...messages.map((message) => `- ${message}`)].join("\n")));
    return compatible ? 0 : EXIT_INCOMPATIBLE;
  },
});

export const register = subcommand({
  summary: `Register a file as a subject's next version. Exit with ${EXIT_INCOMPATIBLE} if it is incompatible.`,
  operands: "SUBJECT FILE",
  options: fileOptions,
  async run(registry, options, context) {
    const [subject = "", file = ""] = context.operands;
    const schema = await schemaInFile(registry, subject, file, options, context);
    const path = `${subjectPath(subject)}/versions?normalize=${options.normalize}`;
    try {
      const { id, version, guid } = await registry.request<{ id: number; version?: number; guid?: string }>(
        "POST",
        path,
        schema,
      );
      if (options.json) context.printJson({ subject, version, id, guid });
      else
        context.print(
          `${file} is ${version === undefined ? "a version" : `version ${version}`} of ${subject}, with id ${id}.`,
        );
      return 0;
    } catch (cause) {
      if (!(cause instanceof RegistryRequestError) || cause.status !== 409) throw cause;
      context.printError(`Error: ${printable(cause.message)}`);
      return EXIT_INCOMPATIBLE;
    }
  },
});
