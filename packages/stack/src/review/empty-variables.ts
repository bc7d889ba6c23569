import { definedNames, isServiceFile, type StackSettings, shellWord } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { stackCommandLine } from '../cluster/stack-scope.ts';
import { type Finding, finding } from './findings.ts';

type StackName = Pick<DeployContext, 'namespace' | 'stack'>;

export const serviceFilesOf = (settings: StackSettings): readonly string[] =>
  [...settings.envFiles.keys()].filter((path) => isServiceFile(settings, path));

/** `unset` are variables that the Compose files name, and that have no value. */
export function emptyVariables(stack: StackName, settings: StackSettings, unset: Iterable<string>): Finding[] {
  const wanted = new Set(unset);
  const chosen = settings.projectEnvFiles.filter(
    (path) => path !== settings.uses?.dotEnv && settings.uses?.readings.has(path),
  );
  return serviceFilesOf(settings).flatMap((path) => {
    const names = [...definedNames(settings, path).intersection(wanted)];
    const flags = [...chosen, path].map((each) => `--env-file ${shellWord(each)}`).join(' ');
    return names.length === 0
      ? []
      : finding(
          'empty-variable',
          names.join(),
          `the Compose files refer to ${names.join(', ')}, which only ${path} has. As in Compose, a service's file gives its variables only to that service`,
          `To use them in the Compose files too, run "${stackCommandLine('env use', stack)} ${flags}"`,
        );
  });
}
