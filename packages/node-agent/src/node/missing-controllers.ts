import type { CgroupFeature } from '../engine/engine.ts';

const features: Readonly<Record<CgroupFeature, { readonly text: string; readonly controller: string }>> = {
  'cpu-requests': { text: 'CPU requests', controller: 'cpu' },
  'cpu-limits': { text: 'CPU limits', controller: 'cpu' },
  'memory-limits': { text: 'memory limits', controller: 'memory' },
  'process-limits': { text: 'process limits', controller: 'pids' },
};

export const missingControllersRemedy =
  'Enable the controllers on the kernel command line (such as cgroup_enable=memory) and reboot, or delegate them to the system container in which Docker runs';

/** Names the controllers and what their absence means. `unenforced` must not be empty. */
export function missingControllersText(unenforced: readonly CgroupFeature[]): string {
  const controllers = [...new Set(unenforced.map((feature) => features[feature].controller))];
  const effects = unenforced.map((feature) => features[feature].text);
  const noun = controllers.length === 1 ? 'controller' : 'controllers';
  return `${listed(effects)} are not enforced, because the container engine cannot use the cgroup ${noun} ${listed(controllers)}`;
}

function listed(words: readonly string[]): string {
  return words.join(', ').replace(/, (?!.*, )/, ' and ');
}
