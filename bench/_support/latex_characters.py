"""List how pdflatex can print the characters beyond ASCII, without any package."""

import re

# The letters and signs that it reads by itself, found by compiling each with TeX Live
NATIVE = "\xa0-ª¬-º¼-ÏÑ-Ýß-ïñ-ýÿ-ăĆ-ďĒ-ėĚ-ĥĨ-ĭİ-ķĹ-ľŁ-ňŌ-ťŨ-űŴ-žȘ-ț\u2010-\u2016‘’“”†‡•…‰€№™←↑→↓"
UNSUPPORTED = re.compile(f"[^ -~{NATIVE}]")

# Each character with the name of its command in math mode
MATH_COMMANDS = """
    α alpha  β beta  γ gamma  δ delta  ε varepsilon  ϵ epsilon  ζ zeta  η eta  θ theta  ϑ vartheta
    ι iota  κ kappa  λ lambda  μ mu  ν nu  ξ xi  π pi  ρ rho  σ sigma  ς varsigma  τ tau
    υ upsilon  φ varphi  ϕ phi  χ chi  ψ psi  ω omega
    Γ Gamma  Δ Delta  ∆ Delta  Θ Theta  Λ Lambda  Ξ Xi  Π Pi  Σ Sigma  Υ Upsilon  Φ Phi  Ψ Psi
    Ω Omega  ℓ ell  ∞ infty  ∂ partial  ∇ nabla  √ surd  ∑ sum  ∏ prod
    ≤ leq  ≥ geq  ≠ neq  ≈ approx  ≃ simeq  ∼ sim  ≡ equiv  ∝ propto  ≪ ll  ≫ gg  ≺ prec  ≻ succ
    ∈ in  ∉ notin  ⊂ subset  ⊆ subseteq  ⊃ supset  ⊇ supseteq  ∪ cup  ∩ cap  ∅ emptyset
    ∀ forall  ∃ exists  ∧ wedge  ∨ vee  ⊤ top  ⊥ bot  ⇒ Rightarrow  ⇐ Leftarrow  ⇔ Leftrightarrow
    ↔ leftrightarrow  ↦ mapsto  ⌈ lceil  ⌉ rceil  ⌊ lfloor  ⌋ rfloor  ⟨ langle  ⟩ rangle
    · cdot  ⋅ cdot  ∘ circ  ∗ ast  ⋆ star  ⊕ oplus  ⊗ otimes  ∓ mp  ✗ times
    ◇ diamondsuit  ◊ diamondsuit  ♢ diamondsuit  ⋄ diamond
"""

COMMANDS = {sign: rf"$\{name}$" for sign, name in re.findall(r"(\S) (\w+)", MATH_COMMANDS)}
COMMANDS |= {"−": "$-$", "′": "$'$"}
# These Greek letters have no command, because they look like Latin ones
COMMANDS |= zip("ΑΒΕΖΗΙΚΜΝΟΡΤΧο", "ABEZHIKMNOPTXo", strict=True)
COMMANDS |= zip("⁰⁴⁵⁶⁷⁸⁹⁺⁻ⁱⁿ", (f"$^{sign}$" for sign in "0456789+-in"), strict=True)
COMMANDS |= zip("₀₁₂₃₄₅₆₇₈₉ᵢₖₙ", (f"$_{sign}$" for sign in "0123456789ikn"), strict=True)
