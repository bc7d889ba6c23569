export function arePackagesCurrent(): boolean;
