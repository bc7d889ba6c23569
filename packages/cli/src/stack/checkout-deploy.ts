// The commands that read a stack from the user's checkout and the cluster's settings.
import { statSync } from 'node:fs';
import { basename, relative, resolve } from 'node:path';
import { type StackSettings, shellWord, valueChanges, withImport } from '@berth/compose';
import {
  type CurrentSettings,
  checkStackName,
  type Finding,
  finding,
  forgetReads,
  keepVersion,
  SettingsChanged,
  settingsStamp,
  storedSettings,
} from '@berth/stack';
import { showingPresentVolumes } from '../volume/volume-names.ts';
import { deploySource } from './checkout-facts.ts';
import type { DeployOptions } from './deploy.ts';
import { removeExpiredTags } from './expired-tags.ts';
import { pathInCheckout, untrackedFiles } from './git-commit.ts';
import { areLocal, knownNodes } from './local-plan.ts';
import { ReviewDialogue } from './review-dialogue.ts';
import { readingAhead, sharing } from './shared-client.ts';
import { type StackContext, stackCommandLine } from './stack-context.ts';
import { type LocalStack, type ProjectFlags, readStack } from './stack-project.ts';
import { fileToImport } from './variable-input.ts';

type CheckoutOptions = ProjectFlags & DeployOptions & { readonly yes: boolean };

const withRetries = (context: StackContext): StackContext => ({
  ...context,
  client: context.client.withRetries(context.world),
});

interface Checkout extends LocalStack {
  readonly stored: CurrentSettings | undefined;
}

/** Prints the errors of the files, and returns undefined if there are any. */
export async function readCheckout(given: StackContext, flags: ProjectFlags): Promise<Checkout | undefined> {
  const context = withRetries(given);
  const { namespace, stack, terminal } = context;
  checkStackName(stack);
  const [nodes, stored] = await Promise.all([knownNodes(context), storedSettings(context)]);
  // The runner of a pipeline deletes or cleans its clone, so no service may keep data there.
  const options = { hasLocalNodes: areLocal(nodes) && !process.env['CI'], settings: stored?.settings };
  const read = await readStack(stack, { ...flags, namespace }, terminal, options);
  if (read === undefined) return undefined;
  const edited = stored === undefined ? [] : await editedFiles(context, read.root, stored.settings);
  return { ...read, findings: [...read.findings, ...edited, ...(await unstoredFiles(context, read))], stored };
}

/** Such a file has the values of this machine, which may be those of another stack. */
async function unstoredFiles(context: StackContext, { inputs, root }: LocalStack): Promise<readonly Finding[]> {
  // A file that overrules stored values has a finding of its own.
  const paths = inputs.unstored.filter((each) => !inputs.overruled.some(({ path }) => path === each));
  return [...(await untrackedFiles(paths))].map((path) =>
    finding(
      'unstored-file',
      pathInCheckout(path, root),
      `${path} is neither in Git nor in the stored settings, so the services would get this machine's values`,
      `To store them, run "${stackCommandLine('env import', context)} ${shellWord(path)}". For other values, import another file with --as ${shellWord(path)}`,
    ),
  );
}

/** Someone who replaces a key in an imported file must not believe that it is deployed. */
async function editedFiles(context: StackContext, root: string, settings: StackSettings): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const [name, { modifiedAtMs }] of settings.envFiles) {
    // On most machines, a file of this name has the values for development.
    if (modifiedAtMs === undefined || basename(name) === '.env') continue;
    const path = relative('.', resolve(root, name));
    const names = await editedVariables(settings, name, path).catch(() => []);
    const message = `${path} has changed since its import, but the stored values of ${names.join(', ')} would be used`;
    const remedy = `Change one with "${stackCommandLine('env set', context)} NAME", or all of them with "${stackCommandLine('env import', context)} ${shellWord(path)}". If the file is outdated, delete it`;
    if (names.length > 0) findings.push(finding('incomplete-settings', name, message, remedy));
  }
  return findings;
}

/** What an import of the file would change, if it is newer than the stored one. */
async function editedVariables(settings: StackSettings, name: string, path: string): Promise<readonly string[]> {
  const facts = statSync(path);
  if (!facts.isFile() || facts.mtimeMs <= (settings.envFiles.get(name)?.modifiedAtMs ?? 0)) return [];
  const { added, changed } = valueChanges(settings, withImport(settings, name, await fileToImport(path)).settings);
  return [...added, ...changed];
}

/** `berth stack deploy`. */
export async function deployCheckout(given: StackContext, options: CheckoutOptions): Promise<number> {
  checkStackName(given.stack);
  const context = readingAhead(given);
  return await showingPresentVolumes(sharing(context), context.namespace, async (terminal) => {
    const dialogue = new ReviewDialogue({ ...context, terminal }, options);
    for (;;)
      try {
        return await readAndDeploy({ ...context, terminal }, { ...options, dialogue });
      } catch (error) {
        if (!(error instanceof SettingsChanged)) throw error;
        forgetReads(sharing(context));
        terminal.error('the stored settings have changed meanwhile, so this deploy begins again with them');
      }
  });
}

async function readAndDeploy(context: StackContext, options: CheckoutOptions): Promise<number> {
  const { dryRun, verbose = false } = options;
  const [read, { deploy }] = await Promise.all([
    readCheckout(sharing(context), { ...options, repeatsWarnings: verbose || dryRun !== false }),
    import('./deploy.ts'),
  ]);
  if (read === undefined) return 1;
  const { details, factsFor } = await deploySource(sharing(context), read, options);
  const { stored } = read;
  const code = await deploy({ ...context, checkout: read }, read, {
    ...options,
    factsFor,
    rehearse: options.rehearse ?? stored?.settings.rehearses,
    requiresRehearsal: stored?.settings.rehearses,
    details: { ...details, settingsVersion: stored?.version },
    isBrief: context.terminal.isInteractive && !verbose,
    settingsStamp: settingsStamp(stored?.secret),
    onConfirmed: async () => stored && (await keepVersion(withRetries(context), stored)),
  });
  if (dryRun === false) await removeExpiredTags(sharing(context));
  return code;
}

/** `berth stack diff`. */
export async function diffCheckout(
  given: StackContext,
  flags: ProjectFlags & { readonly registryAuth: boolean },
): Promise<number> {
  const context = sharing(readingAhead(given));
  const read = await readCheckout(context, flags);
  if (read === undefined) return 1;
  const { factsFor } = await deploySource(context, read, flags);
  return await (await import('./stack-changes.ts')).showChanges(context, read, { ...flags, factsFor });
}
