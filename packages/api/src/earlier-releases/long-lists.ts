// Up to 0.5.0, servers reject these lists above a fixed length, and agents start no container with them.
import { dnsAliasesOf } from '../core/v1/dns-aliases.ts';
import { dockerContainersAnnotation } from '../core/v1/docker-containers.ts';
import { engineSettingsPrefix } from '../core/v1/engine-settings.ts';
import { volumeHandoverAnnotation } from '../core/v1/volume-annotations.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { recordedState } from '../text/recorded-state.ts';

const earlierLengthMax = { json: 100, aliases: 32 };

/** For the metadata of a pod, a pod template or a Service. */
export function hasLongLists(metadata: ObjectMeta): boolean {
  const isOfPod = (key: string): boolean =>
    key === dockerContainersAnnotation || key === volumeHandoverAnnotation || key.startsWith(engineSettingsPrefix);
  return (
    dnsAliasesOf(metadata).length > earlierLengthMax.aliases ||
    Object.entries(metadata.annotations ?? {}).some(
      ([key, text]) => isOfPod(key) && recordedState(text, hasLongList) !== undefined,
    )
  );
}

function hasLongList(value: unknown): boolean {
  if (Array.isArray(value)) return value.length > earlierLengthMax.json;
  return typeof value === 'object' && value !== null && Object.values(value).some(hasLongList);
}
