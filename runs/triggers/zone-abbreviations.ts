/**
 * The abbreviations that people type as a time zone. `Intl` accepts some of them, but takes BST for Bangladesh, and
 * EST for a zone without daylight saving time. Those with only one reading, such as UTC, CET and JST, are not listed.
 */
const ZONES: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    ACST: ['Australia/Adelaide', 'Australia/Darwin'],
    ACT: ['Australia/Sydney', 'Australia/Darwin', 'America/Rio_Branco'],
    AEDT: ['Australia/Sydney'],
    AEST: ['Australia/Sydney', 'Australia/Brisbane'],
    AET: ['Australia/Sydney', 'Australia/Brisbane'],
    AGT: ['America/Argentina/Buenos_Aires'],
    ART: ['America/Argentina/Buenos_Aires', 'Africa/Cairo'],
    AST: ['America/Halifax', 'America/Puerto_Rico', 'Asia/Riyadh', 'America/Anchorage'],
    BET: ['America/Sao_Paulo'],
    BST: ['Europe/London', 'Asia/Dhaka'],
    CDT: ['America/Chicago', 'America/Havana'],
    CEST: ['Europe/Berlin', 'Europe/Paris'],
    CNT: ['America/St_Johns'],
    CST: ['America/Chicago', 'America/Mexico_City', 'Asia/Shanghai'],
    CT: ['America/Chicago'],
    CTT: ['Asia/Shanghai'],
    ECT: ['America/Guayaquil', 'Europe/Paris'],
    EDT: ['America/New_York'],
    EEST: ['Europe/Athens', 'Europe/Helsinki'],
    EST: ['America/New_York', 'America/Panama'],
    ET: ['America/New_York'],
    IET: ['America/Indiana/Indianapolis'],
    IST: ['Asia/Kolkata', 'Europe/Dublin', 'Asia/Jerusalem'],
    MDT: ['America/Denver'],
    MIT: ['Pacific/Marquesas', 'Pacific/Apia'],
    MST: ['America/Denver', 'America/Phoenix', 'Asia/Kuala_Lumpur'],
    MT: ['America/Denver', 'America/Phoenix'],
    NET: ['Asia/Yerevan'],
    NST: ['America/St_Johns', 'Pacific/Auckland'],
    PDT: ['America/Los_Angeles'],
    PLT: ['Asia/Karachi'],
    PNT: ['America/Phoenix', 'Pacific/Pitcairn'],
    PRT: ['America/Puerto_Rico', 'Europe/Lisbon'],
    PST: ['America/Los_Angeles', 'Asia/Manila'],
    PT: ['America/Los_Angeles'],
    SST: ['Asia/Singapore', 'Pacific/Pago_Pago', 'Pacific/Guadalcanal'],
    VST: ['Asia/Ho_Chi_Minh', 'America/Caracas'],
  }),
);

/** Returns the zones that an abbreviation can stand for, or undefined for any other name. */
export const zonesAbbreviatedAs = (timeZone: string): readonly string[] | undefined =>
  ZONES.get(timeZone.trim().toUpperCase());
