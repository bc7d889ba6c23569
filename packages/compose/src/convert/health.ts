import type { Container, Probe } from '@berth/api';
import { describeValue } from '../document/compose-value.ts';
import type { Fields } from '../document/fields.ts';
import type { ImageFacts } from './cluster-facts.ts';
import { commandOf } from './commands.ts';
import { hostKey } from './web-hosts.ts';

/** Docker's defaults, which also apply to a value of 0. */
const defaults = { interval: 30, timeout: 30, retries: 3, startInterval: 5, startPeriod: 0 };

/** What is known of the image of a service, and whether another service waits for this one to be healthy. */
export interface HealthContext {
  readonly image: ImageFacts | undefined;
  readonly isAwaited: boolean;
}

const restartKey = 'x-berth-restart-unhealthy';

/** The key of a service takes precedence over that of the file. */
export function restartsUnhealthy(service: Fields, top: Fields): boolean {
  const ofFile = top.flag(restartKey);
  return service.flag(restartKey) ?? ofFile ?? true;
}

/**
 * Converts a health check to three probes. The startup probe runs often until the container is healthy, for as long as
 * `start_period` and the retries allow. After that, a failure marks the replica unready, and with `restarts` can restart it.
 * Docker only reports the result of the image's own `HEALTHCHECK`, so that check is used only if the file relies on it.
 */
export function probesOf(
  fields: Fields,
  { image, isAwaited, restarts }: HealthContext & { readonly restarts: boolean },
): Pick<Container, 'startupProbe' | 'readinessProbe' | 'livenessProbe'> {
  const check = fields.fields('healthcheck');
  if (check === undefined && !isAwaited) return {};
  const inherited = image?.healthcheck;
  const hasTest = check?.has('test') === true;
  const isDisabled = check?.flag('disable') === true;
  const command = isDisabled ? undefined : hasTest ? testOf(check) : commandOfTest(inherited?.test ?? []);
  if (command === undefined) {
    const timesPort = !isAwaited && fields.has(hostKey) && check?.has('start_period') === true;
    if (!hasTest && !isDisabled && !timesPort) warnOfMissingCheck(fields, { image, isAwaited });
    return {};
  }
  const seconds = (name: string, key: Exclude<keyof typeof defaults, 'retries'>): number =>
    Math.ceil(check?.seconds(name) || inherited?.[key] || defaults[key]);
  const interval = seconds('interval', 'interval');
  const retries = check?.whole('retries') || inherited?.retries || defaults.retries;
  const startInterval = Math.min(interval, seconds('start_interval', 'startInterval'));
  const startSeconds = seconds('start_period', 'startPeriod') + interval * retries;
  const common: Probe = {
    exec: { command },
    timeoutSeconds: seconds('timeout', 'timeout'),
  };
  const steady: Probe = { ...common, periodSeconds: interval, failureThreshold: retries };
  return {
    startupProbe: {
      ...common,
      periodSeconds: startInterval,
      failureThreshold: Math.ceil(startSeconds / startInterval),
    },
    readinessProbe: steady,
    ...(restarts && { livenessProbe: steady }),
  };
}

/** In seconds, and 0 if the file has none. */
export function startPeriodOf(fields: Fields): number {
  return Math.ceil(fields.fields('healthcheck')?.seconds('start_period') ?? 0);
}

/** False also for `disable: true` and the test `NONE`, with which a service drops the check of an anchor or an image. */
export function hasEnabledCheck(fields: Fields): boolean {
  const check = fields.fields('healthcheck');
  return check !== undefined && check.flag('disable') !== true && (!check.has('test') || testOf(check) !== undefined);
}

/**
 * Those of `names` that a health check uses as a host, also through a variable. DNS would let another replica answer.
 * A service often has the name of its program or user, so the name alone is not enough.
 */
export function calledNames(containers: readonly Container[], names: readonly string[]): readonly string[] {
  const commands = containers.map(({ env, readinessProbe }) =>
    (readinessProbe?.exec?.command ?? [])
      .join(' ')
      .replaceAll(/\$+\{?(\w+)\}?/g, (text, variable) => env?.find(({ name }) => name === variable)?.value ?? text),
  );
  const prefix = String.raw`//|@|/dev/tcp/|\s-h\W{0,2}|\bhost(?:name)?[=:\s"']{1,4}|\b(?:curl|wget|nc|ping)\s(?:[^;&|]{0,200}\s)?["']?`;
  return [...new Set(names)].filter((name) => {
    const host = name.replaceAll('.', '\\.');
    const pattern = new RegExp(String.raw`(?:${prefix})${host}(?![\w.@-])|(?<![\w./-])${host}(?::|["'], ?)\d`, 'i');
    return commands.some((command) => pattern.test(command));
  });
}

function warnOfMissingCheck(fields: Fields, { image, isAwaited }: HealthContext): void {
  const why = image === undefined ? 'the HEALTHCHECK of the image is not known' : 'the image has no HEALTHCHECK';
  const effect = isAwaited
    ? 'services that wait for `service_healthy` start once this one runs'
    : 'no health check runs';
  fields.warn('healthcheck', `the file has no test and ${why}: ${effect}`);
}

function testOf(check: Fields): readonly string[] | undefined {
  const test = check.find('test');
  if (test?.kind === 'text') return test.text === '' ? undefined : commandOfTest(['CMD-SHELL', test.text]);
  const words = commandOf(check, 'test') ?? [];
  const [how = 'NONE'] = words;
  if (how === 'CMD' && words.length === 1) return check.error('test', 'expected a command after CMD');
  if (['', 'NONE', 'CMD', 'CMD-SHELL'].includes(how)) return commandOfTest(words);
  return check.error('test', `expected a list that begins with CMD, CMD-SHELL or NONE, got ${describeValue(test)}`);
}

function commandOfTest([how, ...words]: readonly string[]): readonly string[] | undefined {
  if (words.length === 0) return undefined;
  return how === 'CMD' ? words : how === 'CMD-SHELL' ? ['/bin/sh', '-c', words.join(' ')] : undefined;
}
