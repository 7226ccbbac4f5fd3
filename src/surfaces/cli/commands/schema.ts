import type { Command } from 'commander';
import { schemaText } from '#definitions/task-file/json-schema.ts';

const HELP = `
Editors with yaml-language-server validate and complete a task file that starts
with a comment that names the schema. "plan" and "task import --to" write one.

Example:
  raft-manager schema > task-file.schema.json
  # and in the task file:
  # yaml-language-server: $schema=./task-file.schema.json`;

/** Prints the JSON Schema of the task file. */
export function defineSchema(command: Command): void {
  command.addHelpText('after', HELP).action(() => void process.stdout.write(schemaText()));
}
