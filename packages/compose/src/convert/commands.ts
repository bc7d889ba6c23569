import type { Container, EnvVar, Lifecycle, LifecycleHandler } from '@berth/api';
import { isVariableName } from '@berth/api/stack';
import { describeValue, type Origin } from '../document/compose-value.ts';
import type { Fields } from '../document/fields.ts';
import { withOwnVariables } from '../document/interpolation.ts';
import { argumentFault, environmentFault, variableFault } from '../document/process-limits.ts';
import { readEnvFile } from '../project/env-reading.ts';
import { hostPath, isAbsolute } from '../syntax/file-path.ts';
import { shellWords } from '../syntax/shell-words.ts';
import { type ComposeService, type Conversion, literalText, present } from './object-parts.ts';

/**
 * A command as a list of arguments; a string is split as a shell would. Undefined if it is not set; empty if it is
 * cleared.
 */
export function commandOf(fields: Fields, name: string): readonly string[] | undefined {
  const value = fields.find(name);
  if (value === undefined) return undefined;
  if (value.kind === 'map')
    return fields.error(name, `expected a string or a list of strings, got ${describeValue(value)}`);
  const words = value.kind === 'list' ? fields.texts(name).map(({ text }) => text) : shellWords(value.text);
  const fault = words === undefined ? 'unterminated quote' : words.map(argumentFault).find(Boolean);
  return fault === undefined ? words : fields.error(name, fault);
}

export function entryOf(fields: Fields): Pick<Container, 'command' | 'args'> {
  const entrypoint = commandOf(fields, 'entrypoint');
  const command = commandOf(fields, 'command')?.map(literalText);
  // Without an entry point the command is the program.
  if (entrypoint?.length === 0) return present({ command });
  return present({ command: entrypoint?.map(literalText), args: command?.length === 0 ? undefined : command });
}

/**
 * The variables from `env_file`, overridden by `environment`. A name without a value takes it from the project's
 * variables.
 */
export function environmentOf({ fields, name: service }: ComposeService, conversion: Conversion): readonly EnvVar[] {
  const { files, problems, project } = conversion;
  const variables = withOwnVariables(project.variables, project.serviceVariables?.(service));
  const values = new Map<string, string>();
  const pairs = fields
    .pairs('environment')
    .map(([name, value, at]) => ({ name, at, value: value ?? project.variables.get(name) }));
  const environment = new Map(pairs.map(({ name, value }) => [name, value]));
  const origins = new Map<string, Origin>();
  for (const item of fields.items('env_file')) {
    const path = item.text('path');
    if (path === undefined) continue;
    const [at, before] = [item.at('path'), new Map(values)];
    const request = { path: hostPath(at, path, project.variables), at, environment, values };
    const options = { isRaw: item.oneOf('format', ['raw']) === 'raw', isRequired: item.flag('required') ?? true };
    readEnvFile({ ...request, ...options }, { files, problems, variables });
    for (const [name, value] of values) if (before.get(name) !== value) origins.set(name, at);
  }
  for (const { at, name, value } of pairs) {
    if (value === undefined) values.delete(name);
    else values.set(name, value);
    origins.set(name, at);
  }
  for (const [name, value] of values) {
    const fault = variableFault(name, value);
    if (fault !== undefined) problems.error(origins.get(name) ?? fields.value.at, fault);
  }
  const fault = environmentFault(values);
  if (fault !== undefined) problems.error(fields.value.at, fault);
  return [...values].map(([name, value]) => ({ name, value: literalText(value) }));
}

/** The names in `environment` that get no value. Docker also removes the values that the image has for them. */
export function unsetVariables({ fields }: ComposeService, { project }: Conversion): readonly string[] {
  return fields
    .pairs('environment')
    .flatMap(([name, value]) =>
      isVariableName(name) && (value ?? project.variables.get(name)) === undefined ? name : [],
    )
    .toSorted();
}

/** Converts `post_start`, `pre_stop` and `stop_signal`. */
export function lifecycleOf(fields: Fields): Lifecycle | undefined {
  const lifecycle = present({
    postStart: hookOf(fields, 'post_start'),
    preStop: hookOf(fields, 'pre_stop'),
    stopSignal: signalOf(fields),
  });
  return Object.keys(lifecycle).length === 0 ? undefined : lifecycle;
}

function hookOf(fields: Fields, name: string): LifecycleHandler | undefined {
  const [hook, another] = fields.items(name);
  if (another !== undefined)
    return fields.error(name, 'not supported: more than one hook; combine the commands into one');
  const command = hook === undefined ? undefined : commandOf(hook, 'command');
  return command === undefined ? undefined : { exec: { command } };
}

function signalOf(fields: Fields): string | undefined {
  const signal = fields.text('stop_signal')?.toUpperCase();
  if (signal === undefined || signal === '') return undefined;
  if (/^\d+$/.test(signal))
    return numberedSignal(Number(signal)) ?? fields.error('stop_signal', 'expected a signal name');
  return signal.startsWith('SIG') ? signal : `SIG${signal}`;
}

/** Linux's signals from 1 to 31. */
const signalNames =
  'HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS';

/** Real-time signals are 34 to 64; systemd in a container stops on 37. */
function numberedSignal(number: number): string | undefined {
  if (number >= 34 && number < 50) return number === 34 ? 'SIGRTMIN' : `SIGRTMIN+${number - 34}`;
  if (number >= 50 && number <= 64) return number === 64 ? 'SIGRTMAX' : `SIGRTMAX-${64 - number}`;
  const name = signalNames.split(' ')[number - 1];
  return name === undefined ? undefined : `SIG${name}`;
}

/** Checks that a mount target or working directory is absolute. */
export function checkContainerPath(fields: Fields, name: string): string | undefined {
  const path = fields.text(name);
  if (path === undefined || isAbsolute(path)) return path;
  if (path === '' && name === 'working_dir') return undefined;
  return fields.error(name, `expected an absolute path in the container, got ${JSON.stringify(path)}`);
}
