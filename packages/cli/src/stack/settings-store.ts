// The steps that every change of the stored settings takes: check, ask, store and report.
import {
  allValues,
  noSettings,
  SettingsRefusal,
  type StackSettings,
  settingsValues,
  type ValueChanges,
  valueChanges,
  variableFault,
} from '@berth/compose';
import {
  type CurrentSettings,
  changeSettings,
  checkStackName,
  createNamespace,
  hasNamespace,
  hasSettings,
  type ReleaseInputs,
  releaseWithInputs,
  type SettingsVersion,
  storedReleases,
} from '@berth/stack';
import { canAsk, confirmed } from '../terminal/confirmation.ts';
import { changeLines, filesLine, reachWarnings, staleCopyWarnings } from './settings-report.ts';
import { type StackContext, stackCommandLine } from './stack-context.ts';
import { refusal } from './variable-input.ts';

export interface Situation {
  readonly isFirst: boolean;
  readonly hasReleases: boolean;
  readonly deployed: ReleaseInputs | undefined;
}

export async function situationOf(context: StackContext): Promise<Situation> {
  checkStackName(context.stack);
  const [isStored, releases] = await Promise.all([hasSettings(context), storedReleases(context)]);
  return { isFirst: !isStored, hasReleases: releases.length > 0, deployed: releaseWithInputs(releases)?.inputs };
}

interface Edit {
  /** It may be called several times. */
  apply(settings: StackSettings, situation: Situation, current?: CurrentSettings): StackSettings | SettingsVersion;
  /** Ask on a terminal before values are replaced, because the command line does not name them. */
  readonly asks?: boolean;
  /** The warnings of this command. */
  warnings?(before: StackSettings, after: StackSettings): readonly string[];
}

/** Returns the exit code. The first settings begin with the deployed files and profiles. */
export async function storeSettings(context: StackContext, edit: Edit): Promise<number> {
  const { stack, terminal } = context;
  const situation = await situationOf(context);
  const { deployed } = situation;
  const isPortable = deployed?.files.every((path) => path !== '-' && !path.startsWith('/'));
  const inherited = deployed && { files: isPortable ? deployed.files : [], profiles: deployed.profiles };
  let accepted: readonly string[] = [];
  const stored = await changeSettings(context, async (settings, current) => {
    const result = refusing(() => edit.apply({ ...settings, ...(!current && inherited) }, situation, current));
    const after = 'data' in result ? result.settings : result;
    const changes = valueChanges(settings, after);
    checkValues(after, changes);
    const replaced = [...changes.changed, ...changes.removed];
    if (edit.asks && canAsk(terminal) && replaced.some((name) => !accepted.includes(name))) {
      const warning = `This replaces the stored values of ${replaced.join(', ')} in the stack ${stack}.`;
      if (!(await confirmed(terminal, warning, false))) return undefined;
      accepted = replaced;
    }
    if (current === undefined && !(await hasNamespace(context))) await createNamespace(context);
    return result;
  });
  if (stored === undefined) return 1;
  const [before, after] = [stored.before?.settings ?? noSettings, stored.after.settings];
  const changes = valueChanges(before, after);
  const lines = [...changeLines(before, after, changes)];
  if (stored.before === undefined && after.files.length === 0) lines.push(filesLine(after));
  for (const line of lines) terminal.line(line);
  const warnings = [
    ...(edit.warnings?.(before, after) ?? []),
    ...reachWarnings(context, after, changes),
    ...staleCopyWarnings(before, after, changes.changed),
  ];
  for (const line of warnings) terminal.error(line);
  if (stored.before === undefined) reportFirst(context, after, deployed);
  const isChanged = stored.before?.version !== stored.after.version || lines.length > 0;
  if (
    stored.isRevertible &&
    isChanged &&
    (changes.added.length === 0 || changes.changed.length + changes.removed.length > 0)
  )
    terminal.line(`To undo this, run "${stackCommandLine('env revert', context)} ${stored.before?.version}"`);
  reportNextStep(context, situation, isChanged);
  return 0;
}

function refusing<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw error instanceof SettingsRefusal ? refusal(error.message) : error;
  }
}

/** The variable of a secret reaches no process, unless a file has it too. */
function checkValues(settings: StackSettings, { added, changed }: ValueChanges): void {
  const values = settingsValues(settings);
  for (const name of [...added, ...changed])
    for (const place of allValues(values)) {
      if (place === values.project && settings.uses?.secret.includes(name)) continue;
      const fault = variableFault(name, place.get(name) ?? '');
      if (fault !== undefined) throw refusal(fault);
    }
}

function reportFirst(
  { stack, terminal }: StackContext,
  settings: StackSettings,
  deployed: Situation['deployed'],
): void {
  const places = allValues(settingsValues(settings));
  const lacking = (deployed?.variables ?? []).filter((name) => !places.some((values) => values.has(name)));
  if (lacking.length > 0)
    terminal.error(
      `Warning: the deployed release also has these variables, which are not stored: ${lacking.join(', ')}`,
    );
  terminal.line(`From now on, deploys of ${stack} ignore a local .env and override file.`);
}

function reportNextStep(context: StackContext, { deployed, hasReleases }: Situation, isChanged: boolean): void {
  const { stack, terminal } = context;
  const deploy = stackCommandLine('deploy', context);
  if (deployed === undefined && hasReleases)
    terminal.line(
      `The deployed release has no record of its files. Store all that it uses, until "${stackCommandLine('diff', context)}" shows no unintended change.`,
    );
  if (!isChanged) terminal.line('nothing was changed');
  else if (hasReleases) terminal.line(`To apply the settings, run "${deploy}"`);
  else terminal.line(`The stack ${stack} has no release yet. To deploy it, run "${deploy}"`);
}
