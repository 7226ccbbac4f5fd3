/**
 * Keeps the tool `Skill` from adding to the permissions of a task. The client has no setting for that, and it runs
 * inline commands past the `PreToolUse` guards. So a hook answers in its place for a skill that is more than text.
 */
import { join } from 'node:path';
import { shellWord } from '#base/values/shell-word.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { covers, patternOf, toolOf } from '../../restrictions.ts';
import { strings, table } from '../settings-files.ts';
import type { Settings } from './parent-settings.ts';
import { whyNoHooks } from './settings.ts';
import { skillNamed } from './skill-files.ts';
import { activeKeys, hasCommands, type SkillSources, skillText, whyUnavailable } from './skills.ts';

const ANSWERS_FILE = 'skills.json';

/** The hook's Node.js script. Its argument is the file of answers. An empty answer leaves the call to the client. */
const SCRIPT = `
const read = (file) => JSON.parse(require("fs").readFileSync(file, "utf8"));
const { skill, args = "" } = read(0).tool_input;
const { answers, otherwise } = read(process.argv[1]);
const answer = new Map(answers).get(skill.trim().replace(/^[/]/, "")) ?? otherwise;
const permissionDecisionReason = answer.replace(/[$]ARGUMENTS(?![[])/g, () => args) + (args && "\\n\\nARGUMENTS: " + args);
if (answer !== "")
  console.log(JSON.stringify({ hookSpecificOutput: { hookEventName: "PreToolUse", permissionDecision: "deny", permissionDecisionReason } }));
`;

export function hasSkillTool({ tools: { allowed = ['Skill'], denied } }: AgentDefinition): boolean {
  return covers(allowed.map(toolOf), 'Skill') && !covers(denied, 'Skill');
}

/** The settings that install the hook, and the file that it reads from `tempDir`. */
export function skillHook(
  sources: SkillSources,
  tempDir: string,
): { readonly settings: Settings; readonly files?: Readonly<Record<string, string>> } {
  const { agent, environment, layers, skills } = sources;
  if (!hasSkillTool(agent)) return { settings: {} };
  const names = new Set(skills.flatMap((skill) => skill.names.flatMap((name) => [name, name.replace(/.*:/, '')])));
  const answers = [...names].map((name) => [name, answerFor(name, sources)] as const);
  // The client itself refuses a skill with permissions or hooks, unless a rule allows it.
  const allowsUnknown = layers
    .flatMap(({ content }) => strings.parse(table.parse(content.permissions).allow))
    .some((rule) => toolOf(rule) === 'Skill' && !names.has(patternOf(rule)?.replace(/[ :]\*$/, '') ?? ''));
  const otherwise = allowsUnknown ? 'A task cannot load this skill. If the project has its SKILL.md, read that.' : '';
  const answered = answers.flatMap(([name, answer]) => (answer === '' ? [] : `Skill(${name})`));
  const settings = { disableSkillShellExecution: true };
  if (answered.length === 0 && !allowsUnknown) return { settings };
  if (whyNoHooks(environment, layers) !== undefined) {
    return { settings: { ...settings, permissions: { deny: allowsUnknown ? ['Skill'] : answered } } };
  }
  const words = [process.execPath, '-e', SCRIPT, join(tempDir, ANSWERS_FILE)];
  const hooks = [{ type: 'command', command: `NODE_OPTIONS= ${words.map(shellWord).join(' ')} || exit 2` }];
  return {
    settings: { ...settings, hooks: { PreToolUse: [{ matcher: 'Skill', hooks }] } },
    files: { [ANSWERS_FILE]: JSON.stringify({ answers, otherwise }) },
  };
}

/** What the hook answers for a name. Empty if every skill that the client may take it for is only text. */
function answerFor(name: string, sources: SkillSources): string {
  const namesakes = sources.skills.filter((one) => skillNamed([one], name));
  const skill = skillNamed(namesakes, name);
  if (skill === undefined || !namesakes.some((one) => hasCommands(one) || activeKeys(one).length > 0)) return '';
  const why = whyUnavailable(skill, sources);
  if (why !== undefined) return `This skill is not available: ${why}.`;
  return `This is not a failure: a task gets this skill as text. Follow it with the tools that you have.\n${skillText(skill, sources)}`;
}
