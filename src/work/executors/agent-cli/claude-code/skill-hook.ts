/**
 * Keeps the tool `Skill` from adding to the permissions of a task. The client has no setting for that, and it runs
 * inline commands past the `PreToolUse` guards. So a hook answers in its place for a skill that is more than text.
 */

import { basename, join } from 'node:path';
import { shellWord } from '#base/values/shell-word.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { patternOf, toolOf } from '#definitions/agents/tool-rule.ts';
import { covers } from '../../permissions/restrictions.ts';
import { type Settings, strings, table } from '../settings-files.ts';
import { whyNoHooks } from './settings.ts';
import { FILL_SCRIPT, type SkillTemplate } from './skill-arguments.ts';
import { skillNamed } from './skill-files.ts';
import {
  activeKeys,
  hasCommands,
  matchesSkill,
  removesTools,
  type SkillSources,
  skillDirectory,
  skillText,
  whyUnavailable,
} from './skills.ts';

/**
 * What keeps a task from using a skill as usual. All but `text` refuse it.
 * - `text`: the hook answers with its text.
 * - `restricting`: it has `disallowed-tools`, for which the client wants an approval, and which its text would lack.
 * - `unlisted`: the agent's `tools` name only other skills.
 * - `hookless`: it needs the hook, and hooks are turned off.
 */
export type SkillLimit = 'text' | 'restricting' | 'unlisted' | 'hookless';

const ANSWERS_FILE = 'skills.json';

/** Maximum length of the hook's answer. The client cuts the middle out of a longer one. */
const MAX_ANSWER_CHARS = 50_000;

/** What the hook answers: a refusal, or the skill and the refusal for when it is too long. An empty answer leaves the call to the client. */
type Answer = string | { readonly template: SkillTemplate; readonly tooLong: string };

/** The hook's Node.js script. Its argument is the file of answers. */
const SCRIPT = `${FILL_SCRIPT}
const read = (file) => JSON.parse(require("fs").readFileSync(file, "utf8"));
const { skill, args = "" } = read(0).tool_input;
const { answers, otherwise } = read(process.argv[1]);
const answer = new Map(answers).get(skill.trim().replace(/^[/]/, "")) ?? otherwise;
const text = answer.template ? fill(answer.template, args) : answer;
const permissionDecisionReason = text.length > ${MAX_ANSWER_CHARS} ? answer.tooLong : text;
if (answer !== "")
  console.log(JSON.stringify({ hookSpecificOutput: { hookEventName: "PreToolUse", permissionDecision: "deny", permissionDecisionReason } }));
`;

export function hasSkillTool({ tools: { allowed = ['Skill'], denied } }: AgentDefinition): boolean {
  return covers(allowed.map(toolOf), 'Skill') && !covers(denied, 'Skill');
}

/** The rules in the agent's `tools` for single skills; undefined if it may use all skills. */
function skillRules({ tools: { allowed = ['Skill'] } }: AgentDefinition): readonly string[] | undefined {
  return covers(allowed, 'Skill') ? undefined : allowed.filter((rule) => toolOf(rule) === 'Skill');
}

function skillIn(rule: string): string {
  return patternOf(rule)?.replace(/[ :]\*$/, '') ?? '';
}

function namesOf(skills: SkillSources['skills']): ReadonlySet<string> {
  return new Set(skills.flatMap((skill) => skill.names.flatMap((name) => [name, name.replace(/.*:/, '')])));
}

/**
 * Whether the settings allow a skill that has no file, such as a built-in one. The client would then apply its
 * permissions and hooks, so the hook refuses all such skills.
 */
export function allowsUnknownSkills({ layers, skills }: SkillSources): boolean {
  const names = namesOf(skills);
  return layers
    .flatMap(({ content }) => strings.parse(table.parse(content.permissions).allow))
    .some((rule) => toolOf(rule) === 'Skill' && !names.has(skillIn(rule)));
}

/** Whether the user has asked for the client's built-in skills: in the settings, or by naming one in the agent's `tools`. */
export function wantsBuiltInSkills({ agent, layers, skills }: SkillSources): boolean {
  const names = namesOf(skills);
  const chosen = layers.map(({ content }) => content.disableBundledSkills).find((one) => one !== undefined);
  return chosen === false || (skillRules(agent) ?? []).some((rule) => !names.has(skillIn(rule)));
}

/** The settings for skills, which install the hook, and the file that it reads from `tempDir`. */
export function skillHook(
  sources: SkillSources,
  tempDir: string,
): { readonly settings: Settings; readonly files?: Readonly<Record<string, string>> } {
  const { agent, environment, layers, skills } = sources;
  if (!hasSkillTool(agent)) return { settings: {} };
  const [names, allowsUnknown] = [namesOf(skills), allowsUnknownSkills(sources)];
  // The agent file may list a skill that is built in.
  const listed = allowsUnknown ? [] : (skillRules(agent) ?? []).map(skillIn);
  const answers = [...names, ...listed].map((name) => [name, answerFor(name, sources)] as const);
  const refusesUnknown = allowsUnknown || skillRules(agent) !== undefined;
  const otherwise = refusesUnknown ? 'A task cannot load this skill. If the project has its SKILL.md, read that.' : '';
  const answered = answers.flatMap(([name, answer]) => (answer === '' ? [] : `Skill(${name})`));
  // The list of the built-in skills adds 7 kB to every request, and most are about charts, schedules or the client itself.
  const settings = {
    disableSkillShellExecution: true,
    ...(!wantsBuiltInSkills(sources) && { disableBundledSkills: true }),
  };
  if (answered.length === 0 && !refusesUnknown) return { settings };
  if (whyNoHooks(environment, layers) !== undefined) {
    return { settings: { ...settings, permissions: { deny: refusesUnknown ? ['Skill'] : answered } } };
  }
  const words = [process.execPath, '-e', SCRIPT, join(tempDir, ANSWERS_FILE)];
  const hooks = [{ type: 'command', command: `NODE_OPTIONS= ${words.map(shellWord).join(' ')} || exit 2` }];
  return {
    settings: { ...settings, hooks: { PreToolUse: [{ matcher: 'Skill', hooks }] } },
    files: { [ANSWERS_FILE]: JSON.stringify({ answers, otherwise }) },
  };
}

/** The limit of the skill with this name; undefined if the client loads it as usual. */
export function limitOf(name: string, { agent, environment, layers, skills }: SkillSources): SkillLimit | undefined {
  // The client may take the name for any of these.
  const namesakes = skills.filter((one) => skillNamed([one], name));
  const [skill, rules] = [skillNamed(namesakes, name), skillRules(agent)];
  if (skill === undefined) return undefined;
  if (rules && !matchesSkill(rules, [name, ...skill.names])) return 'unlisted';
  if (removesTools(skill)) return 'restricting';
  const isActive = namesakes.some((one) => hasCommands(one) || activeKeys(one).length > 0);
  if ((isActive || rules) && whyNoHooks(environment, layers)) return 'hookless';
  return isActive ? 'text' : undefined;
}

function answerFor(name: string, sources: SkillSources): Answer {
  const [skill, limit] = [skillNamed(sources.skills, name), limitOf(name, sources)];
  if (skill === undefined || limit === undefined) return '';
  if (limit !== 'text') return 'This skill is not available in this task.';
  const why = whyUnavailable(skill, sources);
  if (why !== undefined) return `This skill is not available: ${why}.`;
  // Which directory's skill the client means by a plain name depends on the files that the agent has read.
  const others = sources.skills.filter(({ names }) => names[0] !== skill.names[0] && names.includes(name));
  const hint =
    others.length === 0
      ? ''
      : ' If your files have a skill of this name in a nearer .claude/skills, read that instead.';
  const preface = `This is not a failure: a task gets this skill as text. Follow it with the tools that you have.${hint}\n`;
  const file = join(skillDirectory(skill, sources), basename(skill.file));
  return {
    template: [{ text: preface }, ...skillText(skill, sources)],
    tooLong: `This skill is too long to be loaded in a task. If you are allowed to, read all of ${file}, and follow it with your arguments in its placeholders.`,
  };
}
