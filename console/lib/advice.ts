/** The node words its advice for the command line and the API. This names the console's own buttons in their place. */

/** The label of the box that repeats a refused change with `force`. */
export const FORCE_LABEL = "Do it anyway";

const rewordings: readonly (readonly [theirs: RegExp, ours: string])[] = [
  [/confirm the change \(force=true\)/, `tick “${FORCE_LABEL}”`],
  [/, add force=true\./, `, tick “${FORCE_LABEL}”.`],
  [/Promote them, or delete with --force, which fails them over/, "Use Promote or Fail over first"],
  [/or promote with --force/, "or tick “Also while the source is being written”"],
  [/Undo them with --consistent/, "To undo them, tick “Also if the recovery point is out of date”"],
  [/With --truncate this cluster/, "With “Truncate and resume” this cluster"],
  [/With --force it keeps them/, "With “Keep them” it keeps them"],
  [/with odradek mirror resume \S+ --force/, "with “Resume all”"],
  [/(?<=ontinue (it )?with )odradek mirror alter \S+ --failback/, "“Fail back” under Edit"],
  [/with odradek mirror failover \S+ --topics/, "with “Fail over”"],
  [/run odradek mirror alter \S+ --source-config FILE/, "enter the source's properties again under Edit"],
  [/run odradek mirror alter \S+ --other-registry/, "tick that under Edit."],
  [/`[^`]*mirror describe .*?` has the details/, "The mirror's page has the details"],
  [/run odradek balance --cancel/, "use “Cancel job”"],
  [/Run odradek balance --execute/, "Use “Run plan”"],
  [/run odradek brokers undrain \S+(?=\.)/, "use Undrain"],
  [/`GET \S+\/status` at worker .*? has the cause/, "The connector's page has the cause"],
  [/send `POST \S+\/restart\?includeTasks=true`/, "use Restart there"],
];

export const inConsoleTerms = (text: string): string =>
  rewordings.reduce((reworded, [theirs, ours]) => reworded.replace(new RegExp(theirs, "g"), ours), text);
