import { type EngineSettings, engineSettingsPrefix, parseEngineSettings } from '../stack/engine-settings.ts';
import { type CheckedPod, type PodCheck, plural, quoted } from './pod-check.ts';

/** Limits that bound only the container itself, so any value is harmless. */
const harmlessLimits = ['as', 'core', 'cpu', 'data', 'fsize', 'locks', 'nproc', 'rss', 'rttime', 'stack'];

/** Limits that give a container priority over the node, or a share of the node's kernel resources. */
const limitCeilings: Readonly<Record<string, number>> = {
  memlock: 64 * 2 ** 20,
  msgqueue: 819_200,
  nice: 0,
  nofile: 1_048_576,
  rtprio: 0,
  sigpending: 65_536,
};

export const engineLimitsText: string = Object.entries(limitCeilings)
  .map(([name, most]) => `\`${name}\` ${most}`)
  .join(', ');

/** Annotations for containers that the pod does not have count too: an ephemeral container can be added later. */
function settingsOf({ annotations }: CheckedPod): readonly (readonly [string, EngineSettings])[] {
  return Object.entries(annotations)
    .filter(([key]) => key.startsWith(engineSettingsPrefix))
    .map(([key, text]) => [key, parseEngineSettings(text) ?? {}]);
}

const devices: PodCheck = {
  reason: 'host devices',
  find(pod) {
    const keys = settingsOf(pod).flatMap(([key, settings]) => ((settings.devices ?? []).length > 0 ? [key] : []));
    return keys.length === 0 ? undefined : `${plural('annotation', keys)} ${quoted(keys)} must not set "devices"`;
  },
};

const ulimits: PodCheck = {
  reason: 'forbidden ulimits',
  find(pod) {
    const errors = settingsOf(pod).flatMap(([key, settings]) =>
      Object.entries(settings.ulimits ?? {}).flatMap(([name, { hard, soft }]) => {
        if (harmlessLimits.includes(name)) return [];
        const most = Object.hasOwn(limitCeilings, name) ? (limitCeilings[name] ?? 0) : 0;
        const isWithin = [soft, hard].every((value) => value >= 0 && value <= most);
        return isWithin ? [] : [`annotation "${key}" must not set ${name} above ${most}`];
      }),
    );
    return errors.length === 0 ? undefined : errors.join('; ');
  },
};

/** What `baseline` and `restricted` forbid in the annotation `engine.berth.dev/CONTAINER`. */
export const engineChecks: readonly PodCheck[] = [devices, ulimits];
