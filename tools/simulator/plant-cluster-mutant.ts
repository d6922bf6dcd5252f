/** A preload for `bun test`: applies the mutant of the cluster that CLUSTER_MUTANT names. */
import { clusterMutants } from "../../src/sim/cluster/mutants.ts";
import { plant } from "./mutants.ts";

const wanted = clusterMutants.find(({ name }) => name === process.env.CLUSTER_MUTANT);
if (wanted !== undefined) plant(wanted);
