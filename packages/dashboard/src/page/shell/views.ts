import type { ComponentType } from 'react';
import type { Permission } from '../model/permission.ts';
import type { ViewName } from '../model/route.ts';
import { HomeView } from './home-view.tsx';
import { onDemand } from './on-demand.tsx';
import type { Routing } from './routing.ts';

type ViewComponent = ComponentType<{ readonly routing: Routing }>;

export interface View {
  /** The label in the navigation. */
  readonly title: string;
  readonly Component: ViewComponent;
  /** The navigation offers the view only to users who have one of these permissions, in the chosen namespace. */
  readonly needs?: readonly Permission[];
}

const listNodes: Permission = { verb: 'list', group: '', resource: 'nodes' };

/** All but the first are loaded on demand. */
export const views: Readonly<Partial<Record<ViewName, View>>> & { readonly fleet: View } = {
  home: { title: 'Start', Component: HomeView },

  fleet: {
    title: 'Fleet',
    Component: onDemand('this view', async () => (await import('../fleet/fleet-view.tsx')).FleetView),
    needs: [listNodes],
  },

  map: {
    title: 'Map',
    Component: onDemand('this view', async () => (await import('../map/map-view.tsx')).MapView),
    needs: [listNodes],
  },

  applications: {
    title: 'Applications',
    Component: onDemand(
      'this view',
      async () => (await import('../applications/applications-view.tsx')).ApplicationsView,
    ),
  },

  rollouts: {
    title: 'Rollouts',
    Component: onDemand('this view', async () => (await import('../rollouts/rollouts-view.tsx')).RolloutsView),
  },

  resources: {
    title: 'Resources',
    Component: onDemand('this view', async () => (await import('../resources/resources-view.tsx')).ResourcesView),
  },

  metrics: {
    title: 'Metrics',
    Component: onDemand('this view', async () => (await import('../graphs/metrics-view.tsx')).MetricsView),
    needs: [{ verb: 'list', group: 'metrics.k8s.io', resource: 'pods' }],
  },

  network: {
    title: 'Network',
    Component: onDemand('this view', async () => (await import('../network/network-view.tsx')).NetworkView),
  },

  backups: {
    title: 'Backups',
    Component: onDemand('this view', async () => (await import('../backups/backups-view.tsx')).BackupsView),
  },

  why: { title: 'Why', Component: onDemand('this view', async () => (await import('../why/why-view.tsx')).WhyView) },

  timeline: {
    title: 'Timeline',
    Component: onDemand('this view', async () => (await import('../timeline/timeline-view.tsx')).TimelineView),
  },

  editor: {
    title: 'Deploy',
    Component: onDemand('this view', async () => (await import('../editor/editor-view.tsx')).EditorView),
    needs: [
      { verb: 'create', group: 'apps', resource: 'deployments' },
      { verb: 'create', group: '', resource: 'configmaps' },
      { verb: 'create', group: '', resource: 'pods' },
    ],
  },
};
