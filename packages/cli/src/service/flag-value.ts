import type { serverFlags } from '@berth/control-plane';
import type { ServiceRole } from './service-files.ts';

/** The value of `--name VALUE` or `--name=VALUE`. */
export function flagValue(flags: readonly string[], name: string): string | undefined {
  const at = flags.findIndex((flag) => flag === name || flag.startsWith(`${name}=`));
  const flag = flags[at];
  return flag === undefined || flag !== name ? flag?.slice(name.length + 1) : flags[at + 1];
}

/** Loads only the package of that service. */
export async function serviceFlagTable(role: ServiceRole): Promise<typeof serverFlags> {
  return role === 'server'
    ? (await import('@berth/control-plane')).serverFlags
    : (await import('@berth/node-agent')).agentFlags;
}
