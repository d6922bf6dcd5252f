/** Labelled form controls. Those with a `name` are read from the FormData of their form. */
import type { JSX } from "preact";
import { useId } from "preact/hooks";
import { setQuery, useQuery } from "../lib/router.ts";

interface FieldProps {
  readonly label: string;
  readonly name: string;
  readonly initial?: string | number | undefined;
}

interface InputProps extends FieldProps {
  readonly type?: "text" | "search" | "number" | "datetime-local" | "password";
  readonly placeholder?: string;
  readonly required?: boolean;
  readonly min?: number;
  readonly max?: number;
  /** Why the form cannot be submitted with what the field holds. */
  readonly problem?: string | false;
}

export function Input({ label, initial, type = "text", problem, ...attributes }: InputProps): JSX.Element {
  const typed = { type, step: type === "text" || type === "password" ? undefined : 1 } as { type: "text" };
  return (
    <label class="field">
      <span>{label}</span>
      <input
        {...attributes}
        {...typed}
        aria-label={label}
        aria-invalid={problem ? true : undefined}
        defaultValue={String(initial ?? "")}
        autocomplete={type === "password" ? "new-password" : "off"}
        spellcheck={false}
      />
      {problem && (
        <small class="problem" role="alert">
          {problem}
        </small>
      )}
    </label>
  );
}

/** In a field of one row, a line feed would become a part of the text that nobody sees. Shift-Enter types one. */
function leaveOnEnter(event: KeyboardEvent): void {
  if (event.key !== "Enter" || event.shiftKey || event.isComposing) return;
  event.preventDefault();
  const own = event.currentTarget as HTMLTextAreaElement;
  const fields = [...own.form!.querySelectorAll("textarea")];
  fields[fields.indexOf(own) + 1]?.focus();
}

export function TextArea({
  label,
  name,
  initial,
  rows,
  placeholder,
}: FieldProps & { rows: number; placeholder?: string }): JSX.Element {
  const id = useId();
  return (
    <div class="field">
      <span id={id}>{label}</span>
      <textarea
        aria-labelledby={id}
        name={name}
        rows={rows}
        onKeyDown={rows === 1 ? leaveOnEnter : undefined}
        placeholder={placeholder}
        defaultValue={String(initial ?? "")}
        spellcheck={false}
      />
    </div>
  );
}

interface SelectProps extends FieldProps {
  /** Values, or pairs of a value and its label. */
  readonly options: readonly (string | readonly [value: string, label: string])[];
  readonly onChange?: (value: string) => void;
}

export function Select({ label, name, initial, options, onChange }: SelectProps): JSX.Element {
  const id = useId();
  const pairs = options.map((option) => (typeof option === "string" ? [option, option] : option));
  return (
    <div class="field">
      <span id={id}>{label}</span>
      <select aria-labelledby={id} name={name} onChange={(event) => onChange?.(event.currentTarget.value)}>
        {pairs.map(([value, text]) => (
          <option key={value} value={value} {...{ defaultSelected: value === initial }}>
            {text}
          </option>
        ))}
      </select>
    </div>
  );
}

/** Bound to the URL parameter `q`. */
export function Search({ label }: { label: string }): JSX.Element {
  const { q = "" } = useQuery();
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      value={q}
      onInput={(event) => setQuery({ q: event.currentTarget.value, offset: null })}
    />
  );
}

/** Bound to the URL parameter `name`. */
export function Toggle({ label, name }: { label: string; name: string }): JSX.Element {
  const isOn = useQuery()[name] === "true";
  return (
    <label class="check">
      <input type="checkbox" checked={isOn} onChange={() => setQuery({ [name]: !isOn || null, offset: null })} />
      {label}
    </label>
  );
}

export type FormValues = Readonly<Record<string, string | undefined>>;

export const valuesOf = (form: HTMLFormElement): FormValues => Object.fromEntries(new FormData(form)) as FormValues;

export const optionalNumber = (text: string | undefined): number | undefined => (text ? Number(text) : undefined);

export const matches = (search: string | undefined, ...texts: string[]): boolean =>
  texts.some((text) => text.toLowerCase().includes(search?.toLowerCase() ?? ""));
