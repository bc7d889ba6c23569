import { resources } from '@berth/api';
import { activeDrillFaults, drillSection } from '@berth/api/drill';
import type { OpenSectionProvider } from '../sections/section-provider.ts';

/** Gives each node the faults that the running drill has for it. */
export const drillProvider: OpenSectionProvider = ({ cache }) => ({
  section: drillSection,
  concerns: ({ resource }) => resource === resources.drills.resource,
  build() {
    const byNode = Map.groupBy(activeDrillFaults(cache.of(resources.drills).list()), ({ node }) => node);
    const none = new Map<string, never>();
    return (nodeName) => {
      const faults = byNode.get(nodeName);
      return faults === undefined ? none : new Map(faults.map((fault) => [fault.id, fault]));
    };
  },
});
