#!/usr/bin/env bash
# Makes the fonts of charts. Needs: apt-get install fonts-noto-cjk fonts-noto-core unicode-data; pip install fonttools.
# The first has Latin, Greek, Cyrillic, kana, common signs, all of GB 2312, the 5,401 common traditional characters of Big5,
# and the Table of General Standard Chinese Characters, which adds those of personal and place names.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

characters=$(mktemp)
trap 'rm -f "$characters"' EXIT
python3 - >"$characters" <<'PYTHON'
import bz2

with bz2.open("/usr/share/unicode/Unihan_OtherMappings.txt.bz2", "rt", encoding="utf-8") as mappings:
    print("".join(chr(int(line.split()[0][2:], 16)) for line in mappings if line.startswith("U+") and "\tkTGH\t" in line))
for encoding, first, last in (("gb2312", 0xA1A1, 0xF7FE), ("big5", 0xA440, 0xC67E)):
    print("".join(code.to_bytes(2, "big").decode(encoding, "ignore") for code in range(first, last + 1) if code & 0xFF >= 0x40))
PYTHON
pyftsubset /usr/share/fonts/opentype/noto/NotoSansCJK-Regular.ttc --font-number=2 --text-file="$characters" \
    --unicodes=20-7E,A0-24F,370-4FF,1E00-1EFF,2010-2044,20A0-20BF,2100-22FF,25A0-25FF,2713,3000-3029,3041-30FF,FF01-FF5E,FFE0-FFE6 \
    --layout-features= --no-hinting --notdef-outline --name-IDs='*' --drop-tables+=vhea,vmtx,VORG,BASE,GSUB,GPOS,GDEF \
    --output-file=NotoSansCJKsc-subset.otf

# The second completes the European alphabets and the currency signs.
pyftsubset /usr/share/fonts/truetype/noto/NotoSans-Regular.ttf \
    --unicodes=20-7E,A0-24F,259,2BB-2BC,370-4FF,1E00-1EFF,2010-2044,20A0-20BF \
    --layout-features= --no-hinting --notdef-outline --name-IDs='*' --drop-tables+=GSUB,GPOS,GDEF \
    --output-file=NotoSans-subset.ttf
