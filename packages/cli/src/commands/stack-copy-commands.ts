import type { Command } from 'commander';
import { withBuildFlags } from './build-flags.ts';
import { collected, seconds, wholeNumber } from './flag-values.ts';
import { withJsonFlag } from './list-flags.ts';
import {
  type NamespaceFlags,
  type WaitFlags,
  type WithStack,
  withNamespaceFlag,
  withProjectFlags,
  withTimeoutFlag,
  withWaitFlags,
} from './stack-flags.ts';
import { momentFlag } from './time-flags.ts';

type Flags<Action extends (...args: never[]) => unknown, At extends number> = NamespaceFlags & Parameters<Action>[At];
type Copies = typeof import('../stack/stack-copies.ts');
type Previews = typeof import('../stack/stack-preview.ts');
type Updates = typeof import('../stack/stack-updates.ts');

const defaultLifetimeSeconds = 3 * 86_400;

/** Adds the commands of `berth stack` that work on a copy: previews, earlier data, refills and image updates. */
export function stackCopyCommands(stack: Command, withStack: WithStack): void {
  const copies = () => import('../stack/stack-copies.ts');
  const previews = () => import('../stack/stack-preview.ts');
  withTimeoutFlag(withBuildFlags(withProjectFlags(stack.command('preview <name> <preview>'))))
    .description('deploy the checkout onto a sealed copy of the stack and its data, and print its URL')
    .option('--domain <name>', 'the previews get names directly below it; needed only the first time')
    .option('--fresh', 'replace the data of the preview with the present data of the stack')
    .option('--real-data', 'show the data as it is, although no service prepares it')
    .option(
      '--expires <time>',
      'delete the preview this long after the push, at most 30d (default 3d)',
      seconds,
      defaultLifetimeSeconds,
    )
    .option('--rm', 'delete the preview and its data')
    .option('--no-registry-auth', 'do not give the preview your docker login')
    .action((name: string, preview: string, flags: Flags<Previews['deployPreview'], 2> & { readonly rm?: boolean }) =>
      withStack(name, flags, async (context) =>
        flags.rm
          ? (await previews()).removePreview(context, preview)
          : (await previews()).deployPreview(context, preview, flags),
      ),
    );
  withJsonFlag(withNamespaceFlag(stack.command('previews <name>')))
    .description('list the previews of a stack with their URL and expiry')
    .option('--password', 'print only the password of the previews')
    .action((name: string, flags: Flags<Previews['listPreviews'], 1>) =>
      withStack(name, flags, async (context) => (await previews()).listPreviews(context, flags)),
    );
  withTimeoutFlag(withNamespaceFlag(stack.command('open <name>')))
    .description(
      'start a sealed copy of the stack on earlier data for a day, for exec, cp and port-forward with --copy',
    )
    .option('--at <time>', 'the data of this moment, e.g. 14:03:20, 10m or "2026-03-29 02:13"', momentFlag)
    .option('--backup <name>', 'the data of this backup; with --at, PostgreSQL continues from there')
    .option('--target <name>', 'with --backup: its target; default: default')
    .option('--before <release>', 'the snapshots from before this release', wholeNumber)
    .option('--set-aside', 'the data that the last rollback, restore, import or failover has set aside')
    .action((name: string, flags: Flags<Copies['openPast'], 1>) =>
      withStack(name, flags, async (context) => (await copies()).openPast(context, flags)),
    );
  withTimeoutFlag(withNamespaceFlag(stack.command('refill <name>')))
    .description(
      "replace the data of a staging stack with another stack's, after its preparing services have run in a sealed copy",
    )
    .requiredOption('--from <stack>', 'the stack whose data is copied')
    .option('--from-namespace <name>', 'its namespace; default: its name')
    .option('--yes', 'do not ask for confirmation', false)
    .action((name: string, flags: Flags<Copies['refillStack'], 1>) =>
      withStack(name, flags, async (context) => (await copies()).refillStack(context, flags)),
    );
  addUpdates(
    stack.command('updates').description('notice, rehearse and deploy the new images of tags such as postgres:17'),
    withStack,
  );
}

function addUpdates(updates: Command, withStack: WithStack): void {
  const load = () => import('../stack/stack-updates.ts');
  const add = (usage: string, description: string): Command =>
    withNamespaceFlag(updates.command(usage)).description(description);
  add(
    'watch <name> [services...]',
    'check the tags of these services, or of all, once a day, and rehearse each new image',
  )
    .option('--deploy-between <times>', 'deploy a passed update in this time of the day, e.g. 02:00-04:00')
    .option('--time-zone <name>', 'time zone of --deploy-between; default: UTC')
    .option('--accept-loss <name>', 'let an update delete or overwrite this data; may be repeated', collected)
    .action((name: string, services: readonly string[], flags: Flags<Updates['watchImages'], 2>) =>
      withStack(name, flags, async (context) => (await load()).watchImages(context, services, flags)),
    );
  add(
    'check <name>',
    'check the tags now, and rehearse each new image; exit code 1 if one fails, 6 if one cannot be tried',
  ).action((name: string, flags: NamespaceFlags) =>
    withStack(name, flags, async (context) => (await load()).checkImages(context)),
  );
  withJsonFlag(add('show <name>', 'show the last check, and the verdict of each new image')).action(
    (name: string, flags: Flags<Updates['showUpdates'], 1>) =>
      withStack(name, flags, async (context) => (await load()).showUpdates(context, flags)),
  );
  withWaitFlags(
    add('deploy <name>', 'deploy the new images that have passed their rehearsal; it needs no checkout'),
  ).action((name: string, flags: WaitFlags) =>
    withStack(name, flags, async (context) =>
      (await load()).deployUpdates(context, { ...flags, timeoutSeconds: flags.timeout }),
    ),
  );
  add('off <name>', 'stop checking the tags; rejected images stay rejected').action(
    (name: string, flags: NamespaceFlags) =>
      withStack(name, flags, async (context) => (await load()).stopWatching(context)),
  );
}
