import type { Pod } from '@berth/api';
import { hasParts, withParts } from '@berth/api/stack';
import type { ConfigView } from './config-store.ts';
import { namedContainer } from './environment.ts';

/** Gives a health check or a hook of a stack the parts that its container imports from a Secret. */
export type CommandResolver = (pod: Pod, container: string, command: readonly string[]) => readonly string[];

/** The resolver throws while the agent lacks the Secret. */
export function commandResolver(config: ConfigView): CommandResolver {
  return (pod, container, command) => {
    const { name } = namedContainer(pod, container)?.envFrom?.[0]?.secretRef ?? {};
    if (name === undefined || !command.some(hasParts)) return command;
    const data = config.get('Secret', pod.metadata.namespace ?? '', name)?.data;
    if (data === undefined) throw new Error(`the agent has not received the secret ${name} yet`);
    return command.map((word) => withParts(word, (key) => data[key] && Buffer.from(data[key], 'base64').toString()));
  };
}
