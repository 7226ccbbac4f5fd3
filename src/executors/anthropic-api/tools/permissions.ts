import type { ToolRules } from '../../../agents/fields.ts';
import { type Autorun, folded, holdsName } from './autorun.ts';
import { alternatives, matchesPath } from './wildcard.ts';

/** How much of a tool an agent file allows. `some`: what one of the patterns matches. */
export type Grant =
  | { readonly kind: 'none' }
  | { readonly kind: 'all' }
  | { readonly kind: 'some'; readonly patterns: readonly string[] };

/** One entry of an agent file's `tools`, such as `Read` or `Bash(git *)`. */
interface Rule {
  readonly tool: string;
  /** The text in parentheses; undefined for the whole tool. */
  readonly pattern: string | undefined;
}

/** Default for agent files without `tools`: read-only. */
export const READ_ONLY: readonly string[] = ['Read', 'Grep', 'Glob'];

/** Tools that show file contents. Denying one of them for a path denies all of them. */
const READERS: readonly string[] = ['Read', 'Grep', 'Glob'];
const WRITERS: readonly string[] = ['Write', 'Edit'];

/** The tool rules of an agent file. Tasks cannot change them. */
export class Permissions {
  readonly #allowed: readonly Rule[];
  readonly #denied: readonly Rule[];

  constructor({ allowed, denied }: ToolRules) {
    this.#allowed = (allowed ?? READ_ONLY).map(ruleOf);
    this.#denied = denied.map(ruleOf);
  }

  /** Every tool that the file asks for. */
  get wanted(): readonly string[] {
    return [...new Set(this.#allowed.map(({ tool }) => tool))];
  }

  grantOf(tool: string): Grant {
    if (this.isDenied(tool)) return { kind: 'none' };
    const rules = this.#allowed.filter((rule) => rule.tool === tool);
    if (rules.length === 0) return { kind: 'none' };
    const patterns = rules.flatMap(({ pattern }) => pattern ?? []);
    // An entry without a pattern allows the whole tool.
    return patterns.length < rules.length || patterns.includes('*') ? { kind: 'all' } : { kind: 'some', patterns };
  }

  /** Denied without a pattern, or with one that matches everything. */
  isDenied(tool: string): boolean {
    return this.#denied.some((rule) => rule.tool === tool && (rule.pattern ?? '*') === '*');
  }

  deniedPatterns(tool: string): readonly string[] {
    return this.#denied.flatMap((rule) => (rule.tool === tool ? (rule.pattern ?? []) : []));
  }

  /** Whether `tool` may use the file at `path`, relative to the workspace. */
  allowsPath(tool: string, path: string): boolean {
    const grant = this.grantOf(tool);
    if (grant.kind === 'none') return false;
    // A file that may not be read may not be changed either, because an edit shows its text.
    const alike = WRITERS.includes(tool) ? [...WRITERS, ...READERS] : READERS;
    const isDenied = alike.some((one) => this.deniedPatterns(one).some((pattern) => mayDescribe(pattern, path)));
    return !isDenied && (grant.kind === 'all' || grant.patterns.some((pattern) => describes(pattern, path)));
  }

  /** Whether a pattern for writing matches `path` and contains the name because of which programs execute the file. */
  allowsAutorun(autorun: Autorun, path: string): boolean {
    return this.#allowed.some(
      ({ tool, pattern }) =>
        pattern !== undefined &&
        WRITERS.includes(tool) &&
        describes(pattern, path) &&
        alternatives(pattern).some((one) => holdsName(autorun, folded(one))),
    );
  }
}

function ruleOf(text: string): Rule {
  const parts = /^([^()\s]+)\s*\(([\s\S]*)\)$/.exec(text.trim());
  return parts?.[1] === undefined
    ? { tool: text.trim(), pattern: undefined }
    : { tool: parts[1], pattern: parts[2]?.trim() ?? '' };
}

/** Allowed paths are files below the workspace. Patterns for other places (`//etc`, `~/x`) allow nothing. */
function describes(pattern: string, path: string): boolean {
  if (/^(\/\/|~)/.test(pattern)) return false;
  return matchesPath(pattern.replace(/^\.?\//, ''), path);
}

/** Denied paths are matched generously: plain names at any depth, directories with their contents, and any case. */
function mayDescribe(pattern: string, path: string): boolean {
  const plain = pattern.replace(/^(\.?\/+|~\/)/, '').toLowerCase();
  const lower = path.toLowerCase();
  return [plain, `${plain}/**`, `**/${plain}`, `**/${plain}/**`].some((one) => matchesPath(one, lower));
}
