import ts from '@typescript/typescript6';

/**
 * `output`: a program written for `then` reads a value of `now`. `input`: it passes a value of `then`. Additions are
 * compatible in both directions unless they are required.
 */
type Direction = 'output' | 'input';

const OPPOSITE = { output: 'input', input: 'output' } as const;
const NULLISH = ts.TypeFlags.Undefined | ts.TypeFlags.Null | ts.TypeFlags.Void;
/** Types without members to compare. */
const PLAIN =
  ts.TypeFlags.StringLike |
  ts.TypeFlags.NumberLike |
  ts.TypeFlags.BooleanLike |
  ts.TypeFlags.BigIntLike |
  ts.TypeFlags.ESSymbolLike;
const GENERIC = ts.TypeFlags.TypeParameter | ts.TypeFlags.Conditional | ts.TypeFlags.IndexedAccess | ts.TypeFlags.Index;
const ANYTHING = ts.TypeFlags.Any | ts.TypeFlags.Unknown;

/** Incompatibilities for programs that use the exports of `then` with those of `now`. Both are files of `program`. */
export function missingExports(program: ts.Program, then: string, now: string): readonly string[] {
  const checker = program.getTypeChecker();
  const [before, after] = [exportsOf(program, then), exportsOf(program, now)];
  const comparison = new Comparison(checker);
  const missing = [...before].flatMap(([name, symbol]) => {
    const same = after.get(name);
    if (same === undefined) return [`${name} is not exported any more`];
    return [...valuesIn(comparison, [symbol, same], name), ...typesIn(comparison, [symbol, same], name)];
  });
  return [...new Set(missing)];
}

type Pair = readonly [then: ts.Symbol, now: ts.Symbol];

function valuesIn(comparison: Comparison, [then, now]: Pair, name: string): readonly string[] {
  if ((then.flags & ts.SymbolFlags.Value) === 0) return [];
  if ((now.flags & ts.SymbolFlags.Value) === 0) return [`${name} is a type only: export the value, too`];
  const { checker } = comparison;
  return comparison.differences(checker.getTypeOfSymbol(then), checker.getTypeOfSymbol(now), {
    at: name,
    direction: 'output',
  });
}

/** A program may pass or read a type; an incompatibility counts only if it affects both. */
function typesIn(comparison: Comparison, [then, now]: Pair, name: string): readonly string[] {
  if ((then.flags & ts.SymbolFlags.Type) === 0) return [];
  const { checker } = comparison;
  const types = [checker.getDeclaredTypeOfSymbol(then), checker.getDeclaredTypeOfSymbol(now)] as const;
  const read = comparison.differences(...types, { at: name, direction: 'output' });
  const given = comparison.differences(...types, { at: name, direction: 'input' });
  return given.length === 0 ? [] : read;
}

function exportsOf(program: ts.Program, path: string): ReadonlyMap<string, ts.Symbol> {
  const checker = program.getTypeChecker();
  const file = program.getSourceFile(path);
  const module = file && checker.getSymbolAtLocation(file);
  if (module === undefined) throw new Error(`${path} is no module of this program`);
  const resolved = checker.getExportsOfModule(module).map((symbol) => {
    const isAlias = (symbol.flags & ts.SymbolFlags.Alias) !== 0;
    return [symbol.name, isAlias ? checker.getAliasedSymbol(symbol) : symbol] as const;
  });
  return new Map(resolved);
}

interface Place {
  readonly at: string;
  readonly direction: Direction;
}

class Comparison {
  readonly checker: ts.TypeChecker;
  /** Pairs compared so far or in progress, because types can refer to themselves. */
  readonly #seen = new Map<string, readonly string[]>();

  constructor(checker: ts.TypeChecker) {
    this.checker = checker;
  }

  differences(then: ts.Type, now: ts.Type, place: Place): readonly string[] {
    if (then === now) return [];
    const key = `${idOf(then)} ${idOf(now)} ${place.direction}`;
    const known = this.#seen.get(key);
    if (known !== undefined) return known;
    this.#seen.set(key, []);
    const found = this.#compare(this.#resolved(then), this.#resolved(now), place);
    this.#seen.set(key, found);
    return found;
  }

  /** Type parameters are replaced by their constraints. */
  #resolved(type: ts.Type): ts.Type {
    return (type.flags & GENERIC) === 0 ? type : (this.checker.getBaseConstraintOfType(type) ?? type);
  }

  #compare(then: ts.Type, now: ts.Type, place: Place): readonly string[] {
    if (((then.flags | now.flags) & (ANYTHING | GENERIC)) !== 0) return [];
    const { at, direction } = place;
    const [from, to] = direction === 'output' ? [now, then] : [then, now];
    const isLeftOut = membersOf(from).some(isNullish) && !membersOf(to).some(isNullish);
    const members = membersOf(now).filter((member) => !isNullish(member));
    const lost = membersOf(then)
      .filter((member) => !isNullish(member))
      .flatMap((member) => this.#lostMember(member, members, place));
    const without = direction === 'output' ? 'may be missing now' : 'has to be given now';
    return isLeftOut ? [`${at} ${without}`, ...lost] : lost;
  }

  /** Compares one alternative of a union with the most similar one of `now`. */
  #lostMember(then: ts.Type, now: readonly ts.Type[], place: Place): readonly string[] {
    const isOneOfSeveral = then.isLiteral() && now.some((member) => member.isLiteral());
    if (isOneOfSeveral && !now.some((member) => this.#compareMember(then, member, place).length === 0)) {
      const never = place.direction === 'output' ? 'is never' : 'does not take';
      return [`${place.at} ${never} ${this.checker.typeToString(then)} any more`];
    }
    let best: readonly string[] | undefined;
    const tagged = now.filter((member) => this.#hasSameTags(then, member));
    for (const member of tagged.length > 0 ? tagged : now) {
      const found = this.#compareMember(then, member, place);
      if (found.length === 0) return [];
      if (best === undefined || found.length < best.length) best = found;
    }
    return best ?? [`${place.at} was ${this.checker.typeToString(then)}, and is nothing now`];
  }

  /** Whether two alternatives agree in their fields of a literal type, such as `type: 'run'`. */
  #hasSameTags(then: ts.Type, now: ts.Type): boolean {
    return visible(then).every((property) => {
      const [tag, same] = [this.checker.getTypeOfSymbol(property), now.getProperty(property.name)];
      return !tag.isLiteral() || (same !== undefined && this.checker.getTypeOfSymbol(same) === tag);
    });
  }

  #compareMember(then: ts.Type, now: ts.Type, place: Place): readonly string[] {
    if (then === now) return [];
    if (isPlain(then) || isPlain(now)) {
      const [from, to] = place.direction === 'output' ? [now, then] : [then, now];
      // A literal type is compatible with a wider union.
      return this.checker.isTypeAssignableTo(from, to) ? [] : [this.#changed(then, now, place)];
    }
    const [args, others] = [argumentsOf(this.checker, then), argumentsOf(this.checker, now)];
    if (args.length > 0 && then.symbol === now.symbol)
      return args.flatMap((arg, at) => (others[at] ? this.differences(arg, others[at], place) : []));
    return [...this.#signatures(then, now, place), ...this.#properties(then, now, place)];
  }

  #signatures(then: ts.Type, now: ts.Type, place: Place): readonly string[] {
    const [before, after] = [then.getCallSignatures(), now.getCallSignatures()];
    if (before.length > 0 && after.length === 0) return [this.#changed(then, now, place)];
    return before.flatMap((signature, index) => {
      const same = after[index] ?? after[0];
      return same === undefined ? [] : this.#signature(signature, same, place);
    });
  }

  #signature(then: ts.Signature, now: ts.Signature, { at, direction }: Place): readonly string[] {
    const demanded = now.parameters
      .slice(then.parameters.length)
      .filter((parameter) => direction === 'output' && !isOptional(parameter))
      .map(({ name }) => `${at}() has to be given ${name} now`);
    const given = then.parameters.flatMap((parameter, index) => {
      const same = now.parameters[index];
      const name = `${at}(${parameter.name})`;
      if (same === undefined) return direction === 'output' ? [`${name} is not taken any more`] : [];
      const types = [this.checker.getTypeOfSymbol(parameter), this.checker.getTypeOfSymbol(same)] as const;
      return this.differences(...types, { at: name, direction: OPPOSITE[direction] });
    });
    return [
      ...demanded,
      ...given,
      ...this.differences(then.getReturnType(), now.getReturnType(), { at: `${at}()`, direction }),
    ];
  }

  #properties(then: ts.Type, now: ts.Type, place: Place): readonly string[] {
    const { direction } = place;
    const lost = visible(then).flatMap((property) => {
      const at = `${place.at}.${property.name}`;
      const same = now.getProperty(property.name);
      if (same === undefined) return [`${at} is gone`];
      const mayLack =
        direction === 'output' ? isOptional(same) && !isOptional(property) : isOptional(property) && !isOptional(same);
      if (mayLack) return [`${at} ${direction === 'output' ? 'may be missing now' : 'has to be given now'}`];
      const types = [this.checker.getTypeOfSymbol(property), this.checker.getTypeOfSymbol(same)] as const;
      return this.differences(...types, { at, direction });
    });
    const demanded = visible(now)
      .filter((property) => direction === 'input' && !isOptional(property) && !then.getProperty(property.name))
      .map(({ name }) => `${place.at}.${name} has to be given now`);
    return [...lost, ...demanded];
  }

  #changed(then: ts.Type, now: ts.Type, { at }: Place): string {
    return `${at} was ${this.checker.typeToString(then)}, and is ${this.checker.typeToString(now)}`;
  }
}

const ids = new WeakMap<ts.Type, number>();
let lastId = 0;

function idOf(type: ts.Type): number {
  const id = ids.get(type) ?? ++lastId;
  ids.set(type, id);
  return id;
}

const isNullish = ({ flags }: ts.Type): boolean => (flags & NULLISH) !== 0;

/** Primitive types, also branded ones. */
function isPlain(type: ts.Type): boolean {
  return type.isIntersection() ? type.types.some(isPlain) : (type.flags & PLAIN) !== 0;
}

function membersOf(type: ts.Type): readonly ts.Type[] {
  return type.isUnion() ? type.types : [type];
}

/** Type arguments of an array, a promise or a map. */
function argumentsOf(checker: ts.TypeChecker, type: ts.Type): readonly ts.Type[] {
  const isReference = ((type as ts.ObjectType).objectFlags & ts.ObjectFlags.Reference) !== 0;
  return isReference ? checker.getTypeArguments(type as ts.TypeReference) : [];
}

function isOptional({ flags, valueDeclaration }: ts.Symbol): boolean {
  if ((flags & ts.SymbolFlags.Optional) !== 0) return true;
  const isParameter = valueDeclaration !== undefined && ts.isParameter(valueDeclaration);
  return isParameter && (valueDeclaration.questionToken ?? valueDeclaration.dotDotDotToken) !== undefined;
}

/** Public members without symbols. */
function visible(type: ts.Type): readonly ts.Symbol[] {
  return type.getProperties().filter(({ name, valueDeclaration }) => {
    const modifiers =
      valueDeclaration === undefined ? 0 : ts.getCombinedModifierFlags(valueDeclaration as ts.Declaration);
    return !/^(__[@#]|#)/.test(name) && (modifiers & ts.ModifierFlags.Private) === 0;
  });
}
