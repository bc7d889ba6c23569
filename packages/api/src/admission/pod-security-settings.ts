import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import type { PodSecurityMode } from './pod-security.ts';

/** The namespace whose annotations hold the settings. The defaults do not apply to it. */
export const podSecuritySettingsNamespace = 'kube-system';

/** Cluster-wide settings, equivalent to the PodSecurityConfiguration of Kubernetes. */
export interface PodSecuritySettings {
  /** For namespaces without a label for the mode: `baseline` or `baseline:v1.33`. */
  readonly defaults: Readonly<Record<PodSecurityMode, string | undefined>>;
  readonly exemptNamespaces: readonly string[];
  readonly exemptUsers: readonly string[];
  readonly exemptRuntimeClasses: readonly string[];
}

/** Reads the metadata of the namespace `podSecuritySettingsNamespace`. */
export function podSecuritySettings({ annotations = {} }: ObjectMeta): PodSecuritySettings {
  return {
    defaults: {
      enforce: annotations['pod-security.berth.dev/default-enforce'],
      warn: annotations['pod-security.berth.dev/default-warn'],
      audit: annotations['pod-security.berth.dev/default-audit'],
    },
    exemptNamespaces: namesIn(annotations['pod-security.berth.dev/exempt-namespaces']),
    exemptUsers: namesIn(annotations['pod-security.berth.dev/exempt-users']),
    exemptRuntimeClasses: namesIn(annotations['pod-security.berth.dev/exempt-runtime-classes']),
  };
}

function namesIn(text = ''): readonly string[] {
  return text
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '');
}
