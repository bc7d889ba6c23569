// What programs of 0.6.0 expect of this release, and how this release recognizes them.

/** The command of 0.6.0 asks for these by name, and takes a missing one for an old server. */
export const previousFeatures: readonly string[] = [
  'overlay policies entrances routeFilters canaries scaleToZero publicAddresses publicDns snapshots captures',
  'nodeTasks epochs notifications objectRestores directoryRecords imageCopies retainedLogs resumedSessions',
  'itemChanges syncGrace revisionPorts unlistedNodes hostnameOverride restartRules envFiles strictGroups',
  'recursiveReadOnly podGroups declaredFeatures driverSecrets requiredDrivers ownNames destinationRules',
  'claimLimits heldRestores localRestores sharedEndpoints heldUpdates deletedVolumes hostDirectories',
  'stoppedServices stackCommands podClients dockerBehavior dockerNames stackReleases currentSettings',
  'restoreReleases servingUpdates storageConversions stackMoves longLists extraHosts requestLog requestLogSettings',
  'stackProtection sealedNamespaces',
].flatMap((line) => line.split(' '));

/** A server of 0.6.0 sends an agent no request for a stream or a log unless its hello has these. */
export const previousHelloFields = { opensStreams: true, streamsLogs: true } as const;

/** An agent of 0.6.0 builds no tunnel to a node whose entry lacks this. */
export const previousOverlayFields = { supportsOverlay: true } as const;

/** A server of 0.6.0 may refuse a joining server that does not send these. */
export const previousJoinFields = { readsEncryptedSecrets: true, readsRevisionGaps: true } as const;

/** A joining server of 0.6.0 states no version. Some earlier ones look the same, and are refused when they connect. */
export function unstatedJoinVersion(request: Readonly<Record<string, unknown>>): string | undefined {
  return Object.keys(previousJoinFields).every((field) => request[field] === true) ? '0.6.0' : undefined;
}
