import { resources } from '@berth/api';
import { namespaceSection } from '@berth/api/stack';
import type { OpenSectionProvider } from './section-provider.ts';

/** Sends each node the UIDs of the namespaces that exist. */
export const namespaceProvider: OpenSectionProvider = ({ cache }) => ({
  section: namespaceSection,
  concerns: ({ after, before, resource }) =>
    resource === resources.namespaces.resource && before?.metadata.uid !== after?.metadata.uid,
  build() {
    const all = cache.of(resources.namespaces).list();
    const entries = new Map(all.map(({ metadata }) => [metadata.uid, true]));
    return () => entries;
  },
});
