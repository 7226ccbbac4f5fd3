/** What the detectors of the ecosystems have in common. */

import { posix } from 'node:path';
import { parse as parseToml, TomlError } from 'smol-toml';
import type { Table } from '#base/values/table.ts';
import type { Language } from './coverage.ts';
import type { GitTree } from './tree.ts';

/**
 * A change to the usual commands that can make them pass, and does not weaken them: the script `build` before the
 * tests, npm's `--legacy-peer-deps`, or the activated Python environment in place of a new one.
 */
export type Variant = 'build-first' | 'legacy-peers' | 'active-python';

/** A directory to examine. Paths are relative to the top of the repository. */
export interface PackageRoot {
  readonly tree: GitTree;
  readonly directory: string;
  /** Where to start a tool that searches parent directories for its manifest, so that it finds this one. */
  readonly from: string;
  /** The first of the ecosystem's manifests that the directory has. */
  readonly manifest: string;
  readonly variants: readonly Variant[];
  isInstalled(program: string): boolean;
}

export interface DetectedStep {
  readonly directory: string;
  readonly command: string;
}

/** Commands that run in order, with their evidence; or no commands, and why. */
export interface Detection {
  readonly steps: readonly DetectedStep[];
  readonly reason: string;
}

export interface Detections {
  readonly setup: Detection;
  readonly verify: Detection;
}

export interface Ecosystem {
  /** The language that the ecosystem's commands test. Absent if they may test any. */
  readonly language?: Language;
  /** File names that mark a project. */
  readonly manifests: readonly string[];
  detect(site: PackageRoot): Promise<Detections>;
}

export function found(directory: string, command: string, reason: string): Detection {
  return { steps: [{ directory, command }], reason };
}

export function none(reason: string): Detection {
  return { steps: [], reason };
}

export function neither(reason: string): Detections {
  return { setup: none(reason), verify: none(reason) };
}

export function notInstalled(program: string, evidence: string): Detections {
  return neither(`${evidence} requires ${program}, which is not in PATH`);
}

export function manifestPath({ directory, manifest }: PackageRoot): string {
  return posix.join(directory, manifest);
}

/** Parses a committed TOML file. Returns undefined if it is invalid, and an empty table if it is missing. */
export async function readToml(tree: GitTree, directory: string, name: string): Promise<Table | undefined> {
  try {
    return parseToml(await tree.read(directory, name), { integersAsBigInt: 'asNeeded' });
  } catch (error) {
    if (error instanceof TomlError) return undefined;
    throw error;
  }
}
