/**
 * A preload for `bun test`: ends the process when the assertion of the mutant that DELETION_MUTANT names fails, because
 * the code under test may catch the error. It applies that mutant too, unless WITHOUT_MUTANT is set.
 */
import { deletionMutants, TRIPPED_EXIT_CODE } from "../../src/sim/deletions/mutants.ts";
import { plant } from "./mutants.ts";

const wanted = deletionMutants.find(({ name }) => name === process.env.DELETION_MUTANT);
if (wanted === undefined) throw new Error("DELETION_MUTANT names no mutant");
const find = "if (!holds) throw";
const exit = `if (!holds && invariant === ${JSON.stringify(wanted.trips)}) process.exit(${TRIPPED_EXIT_CODE});`;
plant({ name: "exit at the assertion", file: "base/assert.ts", find, replace: `${exit}\n${find}` });
if (process.env.WITHOUT_MUTANT === undefined) plant(wanted);
