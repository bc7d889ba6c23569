import { routeCompiler } from '@berth/controllers';
import { archiveProvider } from '../archive/archive-provider.ts';
import { drillProvider } from '../drill/drill-provider.ts';
import { imageProvider } from '../images/image-section.ts';
import { proxyProvider } from '../ingress/proxy-provider.ts';
import { overlayProvider } from '../overlay/overlay-provider.ts';
import { poolAddressProvider } from '../overlay/pool-address-provider.ts';
import { sealOpeningProvider } from '../policy/opening-provider.ts';
import { PolicyProvider } from '../policy/policy-provider.ts';
import { sealProvider } from '../policy/seal-provider.ts';
import { publicDnsProvider } from '../public-dns/public-dns-provider.ts';
import { namespaceProvider } from '../sections/namespace-provider.ts';
import type { OpenSectionProvider } from '../sections/section-provider.ts';
import { fileSystemProvider } from '../storage-conversion/conversion-tasks.ts';
import { directoryProvider } from '../volume-copy/directory-section.ts';
import { volumeTaskProvider } from '../volume-copy/volume-task-section.ts';

/** The sections that servers send to agents, in the order in which a new session gets them. */
export const sectionProviders: readonly OpenSectionProvider[] = [
  overlayProvider,
  poolAddressProvider,
  ({ cache }) => new PolicyProvider(cache),
  sealProvider,
  sealOpeningProvider,
  volumeTaskProvider,
  directoryProvider,
  fileSystemProvider,
  archiveProvider,
  imageProvider,
  proxyProvider(routeCompiler),
  publicDnsProvider,
  drillProvider,
  namespaceProvider,
];
