export { releaseVolumes, type SetupResult, setUpVolumes } from './volume/file-system/machine-setup.ts';
