/** The commented text of a new `raft-manager.yaml`. */
import { plain } from '#base/shell/plain-text.ts';
import { writeKeys } from '#definitions/task-file/fields.ts';
import { PROJECT_KEYS, type ProjectKeys } from '#definitions/task-file/project-keys.ts';
import type { DetectedSetting } from '../config/detect/choice.ts';
import { editableYaml, textNode, yamlText } from '../planning/yaml-text.ts';

export interface ProjectSettings {
  /** `setup` and `verify`, with their sources. */
  readonly choices: readonly DetectedSetting[];
  /** The other settings. */
  readonly keys: ProjectKeys;
  /** Notes on what the commands need or leave out. They may be the words of a model. */
  readonly notes: readonly string[];
}

export function projectFileText({ choices, keys, notes }: ProjectSettings): string {
  const sections = [
    ['# Defaults for every run in this repository.', '# "raft-manager config" shows all settings.'],
    ...choices.map(commandLines),
    notes.map((note) => `# Note: ${plain(note)}`),
    [
      '# Variables that tasks take from your shell. Only their names are stored.',
      ...(keys.envFrom === undefined ? ['# envFrom: [DATABASE_URL]'] : []),
      ...Object.entries(writeKeys(PROJECT_KEYS, keys)).map(([key, value]) => `${key}: ${JSON.stringify(value)}`),
    ],
    ['# The number of concurrent agents, and the budget of one run.', '# agents: 4', '# budgetUsd: 20'],
  ];
  return sections.flatMap((lines) => (lines.length === 0 ? [] : `${lines.join('\n')}\n`)).join('\n');
}

/** The file `text` with other commands for the keys of `choices`. */
export function withCommands(text: string, choices: readonly DetectedSetting[]): string {
  const document = editableYaml(text);
  for (const { value, what } of choices) {
    if (value === null) document.delete(what);
    else document.set(what, textNode(value));
  }
  return yamlText(document);
}

function commandLines({ reason, source, value, what }: DetectedSetting): readonly string[] {
  const purpose = what === 'setup' ? '# Prepares each new worktree.' : '# Must pass before work is merged.';
  const label = value === null ? 'No command was found' : 'Source';
  const comments = source === 'request' ? [purpose] : [purpose, `# ${label}: ${plain(reason)}`];
  if (value === null) return [...comments, `# ${what}: COMMAND`];
  const document = editableYaml('');
  document.set(what, textNode(value));
  return [...comments, yamlText(document).trimEnd()];
}
