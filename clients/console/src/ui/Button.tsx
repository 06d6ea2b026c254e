import type { ComponentChildren, JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Icon, type IconName } from "./Icon.tsx";

export interface ButtonProps {
  variant?: "primary" | "danger" | "quiet";
  isSmall?: boolean;
  icon?: IconName;
  /** The accessible name and tooltip. Required if there is only an icon. */
  label?: string;
  /** Makes it a link. */
  href?: string;
  type?: "button" | "submit";
  disabled?: boolean;
  isBusy?: boolean;
  isPressed?: boolean;
  isExpanded?: boolean;
  onClick?: () => void;
  children?: ComponentChildren;
}

export function Button({ variant, isSmall, icon, label, href, type = "button", children, ...state }: ButtonProps): JSX.Element {
  const classes = ["button", variant, isSmall && "small", !children && "icon-only"].filter(Boolean).join(" ");
  const shared = { class: classes, "aria-label": label, title: label, onClick: () => state.onClick?.() };
  const content = [state.isBusy ? <span class="spinner" /> : icon && <Icon name={icon} />, children];
  if (href) return <a {...shared} href={href}>{content}</a>;
  return (
    <button {...shared} type={type} disabled={state.disabled || state.isBusy} aria-pressed={state.isPressed} aria-expanded={state.isExpanded}>
      {content}
    </button>
  );
}

export interface MenuItem {
  label: string;
  icon?: IconName;
  isDanger?: boolean;
  onSelect: () => void;
}

/** A button that opens a list of actions. */
export function Menu({ items, ...button }: ButtonProps & { items: MenuItem[] }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const root = useRef<HTMLDivElement>(null);
  const list = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (!isOpen) return;
    // Fixed, so that no scrolling ancestor clips it.
    const [anchor, menu] = [root.current!.getBoundingClientRect(), list.current!];
    const fitsBelow = anchor.bottom + menu.offsetHeight + 8 < innerHeight;
    menu.style.top = `${fitsBelow ? anchor.bottom + 4 : anchor.top - menu.offsetHeight - 4}px`;
    menu.style.left = `${Math.max(8, anchor.right - menu.offsetWidth)}px`;
    menu.style.visibility = "visible";
    menu.querySelector("button")?.focus({ preventScroll: true });
    const closeOutside = (event: Event): void => setOpen(root.current!.contains(event.target as Node));
    const events = ["pointerdown", "focusin", "wheel"];
    events.forEach((name) => document.addEventListener(name, closeOutside));
    return () => events.forEach((name) => document.removeEventListener(name, closeOutside));
  }, [isOpen]);
  const close = (): void => {
    root.current!.querySelector("button")!.focus();
    setOpen(false);
  };
  const handleKey = (event: KeyboardEvent): void => {
    const focused = document.activeElement;
    if (event.key === "Escape") close();
    else if (event.key === "ArrowDown") (focused?.nextElementSibling as HTMLElement | null)?.focus();
    else if (event.key === "ArrowUp") (focused?.previousElementSibling as HTMLElement | null)?.focus();
    else return;
    event.preventDefault();
  };
  return (
    <div class="menu" ref={root}>
      <Button {...button} isExpanded={isOpen} onClick={() => setOpen(!isOpen)} />
      {isOpen && (
        <div class="menu-list" role="menu" ref={list} onKeyDown={handleKey}>
          {items.map(({ label, icon, isDanger, onSelect }) => (
            <button key={label} type="button" role="menuitem" class={isDanger ? "danger" : ""} onClick={() => { close(); onSelect(); }}>
              {icon && <Icon name={icon} />}
              {label}
            </button>
          ))}
        </div>
      )}
    </div>
  );
}
