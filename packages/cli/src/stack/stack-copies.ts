// The commands for the copies that rehearsals have kept.
import { copyDataExpiryMs, copyNamespace, type StackCopy } from '@berth/api/internal';
import { hasNamespace } from '@berth/compose';
import { removeCopy, stackCopies } from '@berth/compose/internal';
import { type StackContext, stackCommandLine } from './stack-context.ts';

async function copyNamed(context: StackContext, name: string): Promise<StackCopy> {
  const all = await stackCopies(context);
  const copy = all.find(({ metadata }) => metadata.name === name);
  if (copy !== undefined) return copy;
  const kept = all
    .filter((each) => copyDataExpiryMs(each) > context.world.clock.wallMs())
    .map(({ metadata }) => metadata.name);
  throw new Error(
    kept.length > 0
      ? `--copy: expected ${kept.join(' or ')}, got ${name}`
      : `--copy: the stack ${context.stack} has no copy. "${stackCommandLine('rehearse', context)} --keep" keeps one that fails`,
  );
}

/** The context in which a command acts on the copy instead of its source. */
export async function inCopy(context: StackContext, name: string): Promise<StackContext> {
  const own = { ...context, namespace: copyNamespace(await copyNamed(context, name)) };
  if (await hasNamespace(own).catch(() => false)) return own;
  throw new Error(
    `the copy ${name} no longer has its services and data. Only the last failed rehearsal with --keep keeps them`,
  );
}

/** `berth stack rm --copy`. */
export async function deleteCopy(context: StackContext, name: string): Promise<number> {
  await removeCopy(context, await copyNamed(context, name));
  context.terminal.line(`the copy ${name} is deleted; the stack ${context.stack} is unchanged`);
  return 0;
}
