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
  [/with odradek mirror pause \S+ --topics/, "with “Pause” in their rows"],
  [/with `[^`]*mirror alter \S+ --topics PATTERN[^`]*`/, "under Edit"],
  [/Reset the group's offsets with --shift-by 0/, "On the group's page, reset its offsets by a relative position of 0"],
  [/add --failback/, "tick “Fail back”"],
  [/again with --failback/, "again with “Fail back”"],
  [/with --plain/, "with “Keep every copied commit”"],
  [/Leave out --topics/, "Leave Topics empty"],
  [/A failover without --topics/, "A failover of all topics"],
  [/failover --consistent,/, "a failover without “Keep every copied commit”,"],
  [/with alter --groups/, "under Edit"],
  [/with odradek mirror alter \S+ --source-config FILE/, "by entering the source's properties under Edit"],
  [/`odradek mirror failover`/, "“Fail over”"],
  [/with odradek consume --json and odradek replay --file/, "with Export and Import"],
  [/with odradek mirror cancel \S+ here/, "with “Cancel switch” here"],
  [
    /`odradek connectors show [^`]*` on the machine of worker .*? prints the cause/,
    "The connector's page has the cause",
  ],
  [/run `odradek connectors restart [^`]*` there/, "use Restart there"],
  [
    /Run `odradek connectors list` on that worker's machine/,
    "Set `odradek.connect.urls` to that worker and see the Connectors page",
  ],
];

export const inConsoleTerms = (text: string): string =>
  rewordings.reduce((reworded, [theirs, ours]) => reworded.replace(new RegExp(theirs, "g"), ours), text);

/** What to do in place of a finding's command; null if the console has no button for it. */
export const buttonFor = (command: string): string | null =>
  / mirror resume (?!.* --(force|truncate))/.test(command) ? "Use Resume on the mirror's page." : null;
