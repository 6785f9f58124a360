//go:build !purego

#include "go_asm.h"
#include "textflag.h"

// FOLD folds acc forward by the distance that the factors in k encode, and XORs it with next.
#define FOLD(k, next, acc, scratch) \
	VPCLMULQDQ $0x00, k, acc, scratch \
	VPCLMULQDQ $0x11, k, acc, acc     \
	VPXOR      next, scratch, scratch \
	VPXOR      scratch, acc, acc

// func fold(b []byte, k *factors) uint32
TEXT ·fold(SB), NOSPLIT, $0-36
	MOVQ b_base+0(FP), SI
	MOVQ b_len+8(FP), CX
	MOVQ k+24(FP), DX

	// X7 has the lowest 32 bits set: the CRC's initial value, and later a mask.
	MOVL           $-1, AX
	VMOVD          AX, X7
	VPXOR          (SI), Y7, Y0
	VMOVDQU        32(SI), Y1
	VMOVDQU        64(SI), Y2
	VMOVDQU        96(SI), Y3
	VBROADCASTI128 factors_by128(DX), Y4

next128:
	ADDQ $128, SI
	SUBQ $128, CX
	CMPQ CX, $128
	JB   join
	FOLD(Y4, (SI), Y0, Y5)
	FOLD(Y4, 32(SI), Y1, Y5)
	FOLD(Y4, 64(SI), Y2, Y5)
	FOLD(Y4, 96(SI), Y3, Y5)
	JMP  next128

join:
	VBROADCASTI128 factors_by64(DX), Y4
	FOLD(Y4, Y2, Y0, Y5)
	FOLD(Y4, Y3, Y1, Y5)
	VBROADCASTI128 factors_by32(DX), Y4
	FOLD(Y4, Y1, Y0, Y5)
	VEXTRACTI128   $1, Y0, X1
	VMOVDQU        factors_by16(DX), X4
	FOLD(X4, X1, X0, X5)

next16:
	CMPQ CX, $16
	JB   reduce
	FOLD(X4, (SI), X0, X5)
	ADDQ $16, SI
	SUBQ $16, CX
	JMP  next16

reduce:
	VPCLMULQDQ $0x00, factors_narrow(DX), X0, X1
	VPSRLDQ    $8, X0, X0
	VPXOR      X1, X0, X0
	VPAND      X7, X0, X1
	VPCLMULQDQ $0x10, factors_narrow(DX), X1, X1
	VPSRLDQ    $4, X0, X0
	VPXOR      X1, X0, X0

	// Barrett reduction, from 64 bits to the remainder.
	VPAND      X7, X0, X1
	VPCLMULQDQ $0x00, factors_barrett(DX), X1, X1
	VPAND      X7, X1, X1
	VPCLMULQDQ $0x10, factors_barrett(DX), X1, X1
	VPXOR      X1, X0, X0
	VPEXTRD    $1, X0, AX
	VZEROUPPER
	NOTL       AX
	MOVL       AX, ret+32(FP)
	RET

// func short(sum uint32, b []byte) uint32
TEXT ·short(SB), NOSPLIT, $0-36
	MOVL sum+0(FP), AX
	MOVQ b_base+8(FP), SI
	MOVQ b_len+16(FP), CX
	NOTL AX

	// Subtracting multiples of 8 did not change the lowest three bits of the length.
	SUBQ $8, CX
	JB   four

eight:
	CRC32Q (SI), AX
	ADDQ   $8, SI
	SUBQ   $8, CX
	JAE    eight

four:
	TESTB  $4, CX
	JZ     two
	CRC32L (SI), AX
	ADDQ   $4, SI

two:
	TESTB  $2, CX
	JZ     one
	CRC32W (SI), AX
	ADDQ   $2, SI

one:
	TESTB  $1, CX
	JZ     done
	CRC32B (SI), AX

done:
	NOTL AX
	MOVL AX, ret+32(FP)
	RET
